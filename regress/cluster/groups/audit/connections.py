"""Opens and closes TCP connections between two pods of this node.

    connections.py CLIENT-ADDRESS SERVER-ADDRESS SECONDS

Prints the CPU time of one, in microseconds, including that of weaved.
"""
import ctypes
import glob
import os
import socket
import struct
import sys
import time


def enter_pod(address):
    """Stays in the network namespace that has the address."""
    for path in glob.glob("/var/run/netns/*"):
        with open(path) as namespace:
            ctypes.CDLL(None).setns(namespace.fileno(), 0)
        with socket.socket() as probe:
            try:
                return probe.bind((address, 0))
            except OSError:
                pass
    sys.exit("no pod has " + address)


def cpu_seconds():
    ticks = 0
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(path) as file:
                name, fields = file.read().rsplit(")", 1)
        except OSError:
            continue
        if "(weaved" in name:
            ticks += sum(map(int, fields.split()[11:13]))
    return time.process_time() + ticks / os.sysconf("SC_CLK_TCK")


def main(client, server, seconds):
    enter_pod(server)
    listener = socket.create_server((server, 9000))
    enter_pod(client)
    count, before, end = 0, cpu_seconds(), time.monotonic() + int(seconds)
    while time.monotonic() < end:
        with socket.socket() as connection:
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.connect((server, 9000))
            accepted = listener.accept()[0]
        accepted.close()
        count += 1
    print((cpu_seconds() - before) / count * 1e6)


main(*sys.argv[1:])
