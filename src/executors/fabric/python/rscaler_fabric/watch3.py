"""Watches what a script of Fabric 2 or 3 does with the connection that a task gets (see `turns`), and with groups."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterable, Iterator
from functools import partialmethod
from typing import Any

from fabric import Connection, Group  # type: ignore[import-not-found]
from rscaler_fabric.turns import Turn, is_script  # type: ignore[import-not-found]

FABRIC_OPEN = Connection.open
# The attribute of a connection that has its `Given`.
MARK = "_rscaler_given"
# The attribute of a connection that has the group which the script goes through.
GROUP = "_rscaler_group"


class Given:
    """The connection to a node that the step gives to one call of a task. `on_read` is called if the script reads `c.host`."""

    # How often the script has used connections of its own.
    own_uses = 0

    def __init__(self, call: Any, on_read: Callable[[Any], None]) -> None:
        self.turn, self.on_read = Turn(), on_read
        self.connection: Any = None
        self.port: int | None = None
        # Whether the script has assigned another host to the connection, and whether it has then used it.
        self.is_redirected = self.is_used_elsewhere = False
        make_context = call.make_context

        def make_watched(config: Any) -> Any:
            self.connection = make_context(config)
            self.port, vars(self.connection)[MARK] = self.connection.port, self
            return self.connection

        call.make_context = make_watched


class HostAttribute:
    """`host` and `original_host` of a connection."""

    def __init__(self, name: str) -> None:
        self.name = name

    def __get__(self, connection: Any, _: object = None) -> Any:
        values = {} if connection is None else vars(connection)
        given = values.get(MARK)
        if given and not given.is_redirected and is_script(str(sys._getframe(1).f_globals.get("__name__"))):
            given.on_read(connection)
            given.turn.use()
        return values.get(self.name)

    def __set__(self, connection: Any, value: Any) -> None:
        if MARK in vars(connection) and self.name == "host":
            vars(connection)[MARK].is_redirected = True
        vars(connection)[self.name] = value


def members_of(group: Any, in_turns: Callable[[Any], Iterable[Any]]) -> Iterator[Any]:
    """Both the methods of a group and a loop over it get its connections here."""
    for connection in in_turns(group):
        if isinstance(connection, Connection):
            vars(connection)[GROUP] = group
        yield connection


def open_connection(connection: Any, visit_group: Callable[[Any, list[Any]], None]) -> Any:
    """Replaces the method that Fabric calls before each command and transfer."""
    given = vars(connection).get(MARK)
    if given and not given.is_redirected:
        given.turn.use()
    else:
        if GROUP in vars(connection):
            visit_group(connection, vars(connection)[GROUP].copy())
        Given.own_uses += 1
        if given:
            given.is_used_elsewhere = True
    return FABRIC_OPEN(connection)


def install(visit_group: Callable[[Any, list[Any]], None], in_turns: Callable[[Any], Iterable[Any]]) -> None:
    """`visit_group` gets a connection that is about to be used, and all members of its group. It may refuse that.

    `in_turns` gets a group, and returns the members that the script goes through.
    """
    Connection.open = partialmethod(open_connection, visit_group)
    Group.__iter__ = partialmethod(members_of, in_turns)
    Connection.host, Connection.original_host = HostAttribute("host"), HostAttribute("original_host")
