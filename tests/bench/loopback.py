#!/usr/bin/env python3
"""Usage: loopback.py COMMAND...

Runs the command in a network namespace whose only interface is loopback. Ray needs that, because it asks the metadata
services of clouds even without usage statistics. All processes that the command starts end with it.
"""

import os
import subprocess
import sys

# Its value names the namespace, so a variable that was left in a shell has no effect.
MARK = "PENSTOCK_LOOPBACK_NAMESPACE"
# Ray finds its own address by the default route.
SET_UP = ('PATH=$PATH:/usr/sbin; ip link set lo up && ip address add 10.99.0.1/32 dev lo && ip route add default dev lo && '
          f'{MARK}=$(readlink /proc/self/ns/net) "$@"; exit')


def run(command):
    """Replaces this process with the command. Exits with a message if it cannot create the namespace."""
    unshare = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"] + ["--map-root-user"] * (os.getuid() != 0)
    apart = [*unshare, "bash", "-c", SET_UP, "bash"]  # The shell is process 1, and reaps orphans.
    try:
        subprocess.run([*apart, "true"], check=True, stderr=subprocess.PIPE, text=True)
    except (OSError, subprocess.CalledProcessError) as error:
        why = (getattr(error, "stderr", "") or str(error)).strip()
        sys.exit(f"Ray was not started, because it could contact other machines: cannot create a network namespace ({why}). "
                 "Install util-linux and iproute2, and allow user namespaces or run the benchmark as root.")
    os.execvp(apart[0], [*apart, *command])


def enter():
    """Runs this script again in such a namespace. Returns only there."""
    if os.environ.get(MARK) != os.readlink("/proc/self/ns/net"):
        run([sys.executable, *sys.orig_argv[1:]])


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    run(sys.argv[1:])
