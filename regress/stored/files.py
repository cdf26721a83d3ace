#!/usr/bin/env python3
"""Copies a daemon's files into the test data, and back.

    files.py save FOLDER STORED
    files.py restore STORED FOLDER
"""
import re
import sys
import time
from pathlib import Path

# These have dates, after which their entries expire.
DATED = 'members', 'flows', 'dns-answers', 'refusals'
SAVED_AT = 'saved-at'


def copy(source, target, change=lambda name, data: data):
    """Gives all files the modes that the daemon demands, because git does not keep them."""
    for file in Path(source).rglob('*'):
        if file.is_file() and file.name not in ('lock', SAVED_AT):
            to = Path(target, file.relative_to(source))
            to.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
            to.write_bytes(change(file.name, file.read_bytes()))
            to.chmod(0o600)


def save(folder, stored):
    copy(folder, stored)
    if any(Path(stored, name).exists() for name in DATED):
        Path(stored, SAVED_AT).write_text(f'{int(time.time())}\n')


def restore(stored, folder):
    """Moves the dates, in s or ms, as if the daemon had stopped a minute ago."""
    def move_date(number):
        age = saved_at - int(number[0])
        return b'%d' % (now - 60 - age) if abs(age) < 3600 else number[0]

    def move_dates(name, data):
        return re.sub(rb'\b\d{10}(?=(\d{3})?\b)', move_date, data) if name in DATED else data

    now = int(time.time())
    stamp = Path(stored, SAVED_AT)
    saved_at = int(stamp.read_text()) if stamp.exists() else 0
    copy(stored, folder, move_dates)


if __name__ == '__main__':
    {'save': save, 'restore': restore}[sys.argv[1]](*sys.argv[2:])
