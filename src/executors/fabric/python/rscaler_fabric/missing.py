"""Ends a script that reads a result which an earlier step has not given."""

from __future__ import annotations

import os
from collections.abc import Mapping

from rscaler_gateway import Failure  # type: ignore[import-not-found]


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

    if missing:
        os.environ.__class__ = Guarded
