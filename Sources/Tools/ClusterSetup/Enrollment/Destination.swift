internal import Glibc

/// Where the standard output of `lbd enroll` goes. That decides whether it gets the kubeconfig, which holds a token.
package enum Destination {
    /// A person reads it.
    case terminal
    /// The same pipe or file as standard error. Messages would be mixed into a kubeconfig, so this is a log.
    case log
    /// A regular file of its own.
    case file
    /// A pipe, a socket or a device. ssh and Ansible look the same here as `| tee kubeconfig`.
    case stream

    /// That of this process.
    package static var current: Destination {
        guard isatty(STDOUT_FILENO) != 1 else { return .terminal }
        var (output, error) = (stat(), stat())
        guard fstat(STDOUT_FILENO, &output) == 0 else { return .stream }
        if fstat(STDERR_FILENO, &error) == 0, (output.st_dev, output.st_ino) == (error.st_dev, error.st_ino) {
            return .log
        }
        return output.st_mode & S_IFMT == S_IFREG ? .file : .stream
    }

    /// Whether to print the kubeconfig instead of the summary. With an option such as `--dhcp` the command
    /// `hasOtherPurpose`, so a stream gets no token, unless an option that only concerns the kubeconfig shows that it
    /// `isAskedFor`.
    package func getsKubeconfig(hasOtherPurpose: Bool, isAskedFor: Bool) -> Bool {
        switch self {
        case .terminal, .log: false
        case .file: true
        case .stream: !hasOtherPurpose || isAskedFor
        }
    }
}
