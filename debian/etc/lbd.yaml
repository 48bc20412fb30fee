# Settings of lbd on this node. The defaults suit most clusters, so this file may stay empty. Upgrades keep your edits.
#
# All keys and their defaults: man lbd.yaml, or /usr/share/doc/lbd/examples/lbd.yaml
# After a change: sudo lbd check && sudo systemctl restart lbd
