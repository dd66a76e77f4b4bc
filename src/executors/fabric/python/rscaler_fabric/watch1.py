"""Watches what a Fabric 1 script does with the current host in `env`: see `turns`."""

from __future__ import annotations

import sys
from contextlib import suppress
from typing import Any, ClassVar

from fabric import state  # type: ignore[import-not-found]
from fabric.utils import _AttributeDict  # type: ignore[import-not-found]
from rscaler_fabric.turns import Repeated, Turn, is_script  # type: ignore[import-not-found]

CURRENT_HOST = ("host", "host_string")
# It reads the current host to run a command there, or to copy a file.
OPERATIONS = "fabric.operations"


def caller() -> str:
    """The module that has called into this one."""
    frame = sys._getframe(1)
    while frame.f_back and frame.f_globals is globals():
        frame = frame.f_back
    return str(frame.f_globals.get("__name__"))


class Given(str):
    """The current host, if it is a node that the step has given to a task."""

    __slots__ = ("turn",)
    turn: Any

    @classmethod
    def of(cls, text: str, turn: Turn) -> Given:
        given = cls(text)
        given.turn = turn
        return given

    def __reduce__(self) -> tuple[Any, ...]:
        return str, (self[:],)

    # `"{host}".format(**env)` gets it without asking `env`.
    def __str__(self) -> str:
        note_read(self)
        return self[:]

    def __format__(self, spec: str) -> str:
        return format(str(self), spec)


class Watched(_AttributeDict):  # type: ignore[misc]
    """The class of `env`."""

    # The calls that are under way.
    turns: ClassVar[list[Any]] = []
    # What the script has assigned to `env.host_string`, without `settings`.
    assigned: ClassVar[str | None] = None
    # How many commands and transfers were for hosts that the script has chosen, and for nodes that it was given.
    own_uses: ClassVar[int] = 0
    given_uses: ClassVar[int] = 0

    def __getitem__(self, key: str) -> Any:
        value: Any = dict.__getitem__(self, key)
        if key in CURRENT_HOST:
            note_read(value)
        return value

    def __getattr__(self, key: str) -> Any:
        if key not in self:
            raise AttributeError(key)
        return self[key]

    def get(self, key: str, default: Any = None) -> Any:
        return self[key] if key in self else default  # noqa: SIM401

    def __setitem__(self, key: str, value: Any) -> None:
        if key == "host_string":
            is_own = bool(value) and not isinstance(value, Given)
            if is_script(caller()):
                Watched.assigned = value if is_own else None
            for turn in Watched.turns if is_own else []:
                turn.leave()
        dict.__setitem__(self, key, value)

    __setattr__ = __setitem__

    def update(self, *arguments: Any, **values: Any) -> None:
        for key, value in dict(*arguments, **values).items():
            self[key] = value


class InTurn:
    """Stands for a task while Fabric runs it on a node of the step, which may be in another process."""

    def __init__(self, task: Any, turn: Turn) -> None:
        self.task, self.turn = task, turn

    def __getattr__(self, name: str) -> Any:
        return getattr(self.task, name)

    def run(self, *arguments: Any, **options: Any) -> Any:
        Watched.turns.append(self.turn)
        try:
            with suppress(Repeated):
                return self.task.run(*arguments, **options)
            print(f"[{state.env.host}] `{self.task.name}` has hosts of its own and does not use this host, so it runs once")
            return None
        finally:
            Watched.turns.pop()


def note_read(host: object) -> None:
    module = caller()
    if isinstance(host, Given) and (module == OPERATIONS or is_script(module)):
        Watched.given_uses += 1
        host.turn.use()
    elif host and module == OPERATIONS:
        Watched.own_uses += 1


def install() -> None:
    object.__setattr__(state.env, "__class__", Watched)
