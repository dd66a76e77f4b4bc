"""Finds out whether a task uses the node that the step gives it.

People run a script that names its own hosts without `--hosts`, and `fab` then runs a task that has no hosts once. Here such a
task gets the nodes of the step. If it does not use the first one, it would only do the same again for the others.
"""

from __future__ import annotations

import fcntl
import os
from collections.abc import Callable
from typing import IO

# What the file of a parallel task says: that one process has gone to another host, and that it has used its node after all.
CLAIMED, USED = b"c", b"u"


class Repeated(BaseException):
    """Ends a process of a parallel task, because another one has done the same work. `except Exception` doesn't catch it."""


class Turn:
    """One call of a task for a node of the step. The processes of a parallel task have one `shared` file."""

    def __init__(self, shared: IO[bytes] | None = None) -> None:
        self.is_used = False
        self.shared = shared
        self.has_claimed = False
        # Called if the task uses its node. It may warn of that, or refuse it.
        self.before_use: Callable[[], None] = lambda: None

    def use(self) -> None:
        """The task runs a command on its node, or reads its name."""
        self.before_use()
        if self.shared and self.has_claimed and not self.is_used:
            os.pwrite(self.shared.fileno(), USED, 0)
            fcntl.lockf(self.shared, fcntl.LOCK_UN)
        self.is_used = True

    def leave(self) -> None:
        """The task turns to another host. Of parallel ones, all but the first wait until that has used its node or has ended."""
        if not self.shared or self.is_used or self.has_claimed:
            return
        fcntl.lockf(self.shared, fcntl.LOCK_EX)
        state = os.pread(self.shared.fileno(), 1, 0)
        if not state:
            os.pwrite(self.shared.fileno(), CLAIMED, 0)
            self.has_claimed = True
            return
        fcntl.lockf(self.shared, fcntl.LOCK_UN)
        if state == CLAIMED:
            raise Repeated


def is_script(module: str) -> bool:
    """Whether a module is neither Fabric nor rscaler. Fabric's `contrib` acts for the script."""
    package = module.partition(".")[0]
    return module.startswith("fabric.contrib.") or package not in ("fabric", "invoke", __name__.partition(".")[0])
