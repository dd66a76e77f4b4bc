"""Ends a script that reads a result which an earlier step has not given."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Mapping

from rscaler_gateway import Failure

STARTS_PROGRAM = {"subprocess.Popen", "os.system", "os.exec"}


def guard_environment(missing: Mapping[str, str]) -> None:
    """`missing` has the reason for each name. With `os.environ.get`, the script would go on with `None`."""

    class Guarded(os._Environ):  # type: ignore[type-arg]
        def __getitem__(self, name: str) -> str:
            try:
                return str(super().__getitem__(name))
            except KeyError:
                if name in missing:
                    raise Failure(missing[name]) from None
                raise

        def __contains__(self, name: object) -> bool:
            return name in set(self)

    def check_command(event: str, arguments: tuple[object, ...]) -> None:
        """A local shell would go on with an empty text. With `${name:-text}`, the command provides for that."""
        if event in STARTS_PROGRAM:
            for braced, plain in re.findall(r"\$\{(\w+)(?!\w|:?[-+=])|\$(\w+)", str(arguments[:2])):
                name = braced or plain
                if name in missing and name not in os.environ:
                    raise Failure(missing[name])

    if missing:
        os.environ.__class__ = Guarded
        sys.addaudithook(check_command)
