#!/bin/sh
# Runs Agena with the Node of its own folder.
set -eu

# With the links resolved, a running server keeps its files when an upgrade changes a link.
launcher=$(command -p readlink -f -- "$0")
root=${launcher%/bin/*}
node=$root/node/bin/node

# The system's loader names a missing library, but not its package.
if ! failure=$("$node" --version 2>&1); then
  printf 'agena: cannot run Node: %s\n' "$failure" >&2
  case $failure in
    *libatomic*) echo 'Install libatomic1 (Debian, Ubuntu, SUSE) or libatomic (Red Hat, Amazon Linux).' ;;
    *) echo 'The archive needs Linux on the processor in its name, glibc 2.28 or newer, and libstdc++.' ;;
  esac >&2
  exit 127
fi

exec "$node" "$root/dist/net/cli/main.js" "$@"
