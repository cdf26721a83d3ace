#!/usr/bin/env python3
"""Runs a command without the machine's variables, network, resolver and services.

    isolated.py [--unprivileged] COMMAND...

Without privileges only the variables can be hidden, so the tests that run then
must not look at the network at all. To expose one that does, the new network
namespace has a login, from an address inside weaved's default range.
"""
import ctypes
import os
import re
import signal
import socket
import subprocess
import sys

# The variables that tests read.
KEPT = re.compile(r'PATH|HOME|TMPDIR|PUBLIC_DATA|RELEASE|RENEW_GOLDEN|WEAVER|MULTICAST_MBITS|SEEDS|'
                  r'WEAVED_(SRCDIR|BUILDDIR|PICTURES)|(NET|SOAK)_\w+|\w+_SEED|\w+SAN_OPTIONS')
# What an installed weaved, Docker, systemd or container runtime would show.
HIDDEN = ['/run', '/etc/weaved', '/etc/netns', '/var/lib/weaved', '/var/lib/cni']
FILES = {
    '/etc/resolv.conf': 'nameserver 203.0.113.53\n',
    '/etc/hosts': '127.0.0.1 localhost machine\n::1 ip6-localhost\n',
    '/etc/nsswitch.conf': 'passwd: files\ngroup: files\nhosts: files dns\n',
}
SERVER, CLIENT = '10.40.0.1', '10.40.0.2'
CLONE_NEWNS, CLONE_NEWUTS, CLONE_NEWNET = 0x20000, 0x4000000, 0x40000000


def run(*command):
    subprocess.run(command, check=True)


def ip(words):
    run('ip', *words.split())


def enter_namespaces():
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWUTS | CLONE_NEWNET) != 0:
        sys.exit(f'isolated.py: unshare: {os.strerror(ctypes.get_errno())}')
    run('mount', '--make-rprivate', '/')
    socket.sethostname('machine')
    # The version of Linux that regress/shims/old_kernel imitates.
    if 'NET_KERNEL' in os.environ:
        with open('/proc/sys/kernel/domainname', 'w') as name:
            name.write(os.environ['NET_KERNEL'])


def hide_folders():
    for folder in HIDDEN:
        if os.path.isdir(folder) and not os.getcwd().startswith(folder + '/'):
            run('mount', '-t', 'tmpfs', '-o', 'mode=755', 'none', folder)
    for folder in '/run/lock', os.environ.get('TMPDIR') or '/tmp':
        os.makedirs(folder, exist_ok=True)


def replace_file(path, text):
    """The path may be a link into /run, whose target is now missing."""
    target = os.path.realpath(path)
    copy = '/run/isolated' + path
    if target.startswith('/run/') and not os.path.exists(target):
        copy = target
    os.makedirs(os.path.dirname(copy), exist_ok=True)
    with open(copy, 'w') as file:
        file.write(text)
    if copy != target and os.path.exists(target):
        run('mount', '--bind', copy, target)


def log_in():
    """Returns the sockets of a connection, whose client's address is local only while it is made."""
    ip('link set lo up')
    ip('link add lan up type bridge')
    ip(f'address add {SERVER}/24 dev lan')
    ip(f'address add {CLIENT}/32 dev lo')
    server = socket.create_server((SERVER, 22))
    client = socket.create_connection((SERVER, 22), source_address=(CLIENT, 0))
    ip(f'address delete {CLIENT}/32 dev lo')
    return server, client


def main(command):
    variables = {name: value for name, value in os.environ.items() if KEPT.fullmatch(name)}
    os.umask(0o022)
    if command[0] == '--unprivileged':
        return subprocess.call(command[1:], env=variables)
    enter_namespaces()
    hide_folders()
    for path, text in FILES.items():
        replace_file(path, text)
    server, client = log_in()
    with server, client:
        return subprocess.call(command, env=variables)


# Ctrl-C reaches the command, too, which must have time to clean up.
signal.signal(signal.SIGINT, lambda number, frame: None)
sys.exit(main(sys.argv[1:]))
