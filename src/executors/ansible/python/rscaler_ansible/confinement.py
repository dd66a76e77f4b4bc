"""Lets Ansible run in a confined process."""

import os
from multiprocessing.context import ForkContext


def adapt():
    # A confined process can't create semaphores in `/dev/shm`.
    ForkContext.Lock = lambda _: Lock()
    ForkContext.BoundedSemaphore = lambda _, __: Lock()


class Lock:
    """A lock between processes. The one that has taken the byte out of the pipe holds it."""

    def __init__(self):
        reader, writer = os.pipe()
        self.reader, self.writer = open(reader, "rb", buffering=0), open(writer, "wb", buffering=0)
        self.release()

    def acquire(self, *_):
        self.reader.read(1)
        return True

    def release(self):
        self.writer.write(b"1")

    def __enter__(self):
        return self.acquire()

    def __exit__(self, *_):
        self.release()
