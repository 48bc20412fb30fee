# For scripts that take minutes, to be sourced: they tell every ten seconds what goes on, keep their result in a cache
# folder, wait for one another, and leave nothing behind when they are interrupted. `topic` begins each line.

set -m # each step is a process group of its own, to be ended whole
umask 022

readonly cache=${LBD_CACHE:-/var/cache/lbd}
readonly keyring=/usr/share/keyrings/debian-archive-keyring.gpg

say() { printf '%s: %s\n' "$topic" "$*" >&2; }
die() {
    say "error: $*"
    exit 1
}

# Runs a command with its output in a log; tells once every ten seconds that it goes on, and shows the log if it fails.
step() {
    local what=$1 usual_seconds=$2
    shift 2
    say "$what (about $usual_seconds s on two cores)"
    local started=$SECONDS status=0 left=$((1800 + 30 * usual_seconds)) # enough for one core of a Pi
    "$@" </dev/null >"$work/log" 2>&1 &
    pid=$!
    while kill -0 "$pid" 2>/dev/null; do
        ((left--)) || die "$what does not end; its last output:"$'\n'"$(tail -n 40 "$work/log")"
        sleep 1
        local gone=$((SECONDS - started))
        if ((gone % 10 == 0)); then say "  $what: $gone s of about $usual_seconds s"; fi
    done
    wait "$pid" || status=$?
    pid=
    if ((status != 0)); then
        tail -n 40 "$work/log" >&2
        die "$what failed with status $status"
    fi
    say "$what: done in $((SECONDS - started)) s"
}

# Makes `work`, a folder in the cache that goes when the script ends, and with it what a step still runs.
begin_work() {
    mkdir -p "$cache"
    work=$(mktemp -d "$cache/$topic.XXXXXX")
    chmod 755 "$work"
    trap end_work EXIT
    trap 'exit 130' INT TERM HUP
}

end_work() {
    if [[ -n ${pid-} ]]; then
        kill -- "-$pid" 2>/dev/null || true
        wait "$pid" || true
    fi
    cd /
    rm -rf --one-file-system "$work"
}

# Takes the lock NAME until the script ends.
lock() {
    mkdir -p "$cache"
    exec 9>"$cache/$1.lock"
    flock --nonblock 9 || {
        say 'another build is under way; waiting for it'
        flock --timeout 3600 9 || die 'the other build does not end'
    }
}

# Prints the folder NAME of the cache. Where it is missing, the other arguments are run to make it, as "$work/result".
keep() {
    local result=$cache/$1
    [[ -e $result ]] || lock "$topic"
    if [[ ! -e $result ]]; then
        rm -rf --one-file-system "$cache/$topic".?????? # of one that was killed
        begin_work
        "${@:2}"
        mv "$work/result" "$result"
        say "kept in $result"
    fi
    printf '%s\n' "$result"
}

# For `keep`: fetches the program `topic` from conda-forge's PACKAGE=VERSION, and tries it with ARGUMENT.
from_conda_forge() {
    local package=$1 argument=$2
    command -v micromamba >/dev/null || die "$topic comes from conda-forge: install micromamba"
    step "fetching $package from conda-forge" 10 micromamba create --yes --prefix "$work/environment" \
        --root-prefix "$work/root" --channel conda-forge "$package"
    mkdir "$work/result"
    cp "$work/environment/bin/$topic" "$work/result/"
    "$work/result/$topic" "$argument" >&2 || die "$topic does not run"
}

# The base of a Debian mirror: LBD_MIRROR, or the one that the machine itself uses, or on Ubuntu mmdebstrap's default.
debian_mirror() {
    [[ -r $keyring ]] || die "$keyring is missing: install debian-archive-keyring"
    local mirror=${LBD_MIRROR-}
    if [[ -z $mirror ]]; then
        [[ -n $(apt-get indextargets) ]] || apt-get -qq update >&2 || die 'apt-get update failed'
        mirror=$(first_debian_repository)
    fi
    if [[ -z $mirror ]]; then
        mirror=$(default_debian_repository) ||
            die "neither apt nor mmdebstrap names a Debian mirror: install mmdebstrap, or set LBD_MIRROR to one"
        say "this machine's apt has no Debian source, so $mirror is used; LBD_MIRROR=URL selects another mirror"
    fi
    printf '%s\n' "$mirror"
}

first_debian_repository() {
    apt-get indextargets --format '$(REPO_URI) $(LABEL) $(CREATED_BY)' |
        awk '$2 == "Debian" && $3 == "Packages" { print $1; exit }'
}

# From the sources that mmdebstrap writes for an empty system. It downloads nothing. Its hooks print to standard error.
default_debian_repository() {
    mmdebstrap --quiet --variant=extract --skip=update,check/signed-by \
        --setup-hook='grep --recursive --no-filename "" "$1"/etc/apt/sources.list*' stable /dev/null 2>&1 |
        awk '!found && ($1 == "deb" || $1 == "URIs:") { print $2; found = 1 } END { exit !found }'
}
