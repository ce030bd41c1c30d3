#!/usr/bin/env python3
"""Runs a command without NETLINK_SOCK_DIAG, as some sandboxes do: without_socket_diagnostics.py COMMAND..."""

import errno
import platform
import socket

from old_kernel import ARGUMENTS, IF_EQUAL, NUMBER, become_command, install, rule

SOCKET_CALL = {"x86_64": 41, "aarch64": 198}
NETLINK_SOCK_DIAG = 4

if __name__ == "__main__":
    install(rule(errno.EPROTONOSUPPORT, (NUMBER, IF_EQUAL, SOCKET_CALL[platform.machine()]),
                 (ARGUMENTS[0], IF_EQUAL, socket.AF_NETLINK), (ARGUMENTS[2], IF_EQUAL, NETLINK_SOCK_DIAG)))
    become_command()
