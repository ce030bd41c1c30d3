#!/usr/bin/env python3
"""Runs a command as if the kernel were Linux 4.18: old_kernel.py COMMAND...

A seccomp filter, which all its processes inherit, makes the newer system calls fail, and the newer flags of older ones.
"""

import ctypes
import errno
import os
import platform
import signal
import struct
import sys

FIRST_NEW_CALL = 424  # Linux 5.1 has added it, and since then all architectures have the same numbers
CALLS = {"x86_64": {"fcntl": 72, "waitid": 247, "memfd_create": 319}, "aarch64": {"fcntl": 25, "waitid": 95, "memfd_create": 279}}
LOAD, IF_EQUAL, IF_AT_LEAST, IF_ANY_BIT, RETURN = 0x20, 0x15, 0x35, 0x45, 0x06
NUMBER, ARGUMENTS = 0, (16, 24, 32)  # their offsets in struct seccomp_data
ALLOW, FAIL = 0x7FFF0000, 0x00050000
F_ADD_SEALS, F_SEAL_FUTURE_WRITE, P_PIDFD, MFD_EXEC_FLAGS = 1033, 0x10, 3, 0x18
PR_SET_SECCOMP, PR_SET_NO_NEW_PRIVS, SECCOMP_MODE_FILTER = 22, 38, 2


def rule(error, *conditions):
    """Returns the instructions that fail a call if all conditions hold. Each is an offset, a comparison and a value."""
    instructions = [(RETURN, 0, 0, FAIL | error)]
    for offset, comparison, value in reversed(conditions):
        instructions[:0] = [(LOAD, 0, 0, offset), (comparison, 0, len(instructions), value)]
    return instructions


def install(rules):
    instructions = [*rules, (RETURN, 0, 0, ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in instructions))
    libc = ctypes.CDLL(None, use_errno=True)
    libc.prctl(PR_SET_NO_NEW_PRIVS, *map(ctypes.c_ulong, (1, 0, 0, 0)))
    if libc.prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER), struct.pack("HP", len(instructions), ctypes.addressof(code))) != 0:
        sys.exit(f"cannot install a seccomp filter: {os.strerror(ctypes.get_errno())}")


def become_command():
    # Python ignores these signals, and the command would inherit that.
    for number in signal.SIGPIPE, signal.SIGXFSZ:
        signal.signal(number, signal.SIG_DFL)
    os.execvp(sys.argv[1], sys.argv[1:])


def main():
    call = {name: (NUMBER, IF_EQUAL, number) for name, number in CALLS[platform.machine()].items()}
    install([
        *rule(errno.ENOSYS, (NUMBER, IF_AT_LEAST, FIRST_NEW_CALL)),
        *rule(errno.EINVAL, call["fcntl"], (ARGUMENTS[1], IF_EQUAL, F_ADD_SEALS), (ARGUMENTS[2], IF_ANY_BIT, F_SEAL_FUTURE_WRITE)),
        *rule(errno.EINVAL, call["waitid"], (ARGUMENTS[0], IF_EQUAL, P_PIDFD)),
        *rule(errno.EINVAL, call["memfd_create"], (ARGUMENTS[1], IF_ANY_BIT, MFD_EXEC_FLAGS))])
    pidfd_open = 434
    assert ctypes.CDLL(None, use_errno=True).syscall(pidfd_open, os.getpid(), 0) == -1 and ctypes.get_errno() == errno.ENOSYS
    become_command()


if __name__ == "__main__":
    main()
