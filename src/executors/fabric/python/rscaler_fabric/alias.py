"""Names that scripts and their libraries import, and that the peer's versions of Fabric 3 and Invoke lack."""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from types import ModuleType
from typing import Any

NAME = "fabric2"


class SecondName:
    """Fabric is also published as `fabric2`. Loads `fabric2.X` as the module `fabric.X`, so that there is one of each class."""

    def find_spec(self, name: str, *_: Any, **__: Any) -> ModuleSpec | None:
        loader: Any = self
        return ModuleSpec(name, loader) if name.partition(".")[0] == NAME else None

    def create_module(self, _: ModuleSpec) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = import_module("fabric" + module.__name__.removeprefix(NAME))


def install() -> None:
    sys.meta_path.insert(0, SecondName())
    # Patchwork needs this much of a module that Invoke 1 had, and a project can't choose its version of Invoke.
    six = ModuleType("invoke.vendor.six")
    vars(six)["string_types"] = (str,)
    vars(import_module("invoke.vendor")).setdefault("six", six)
