"""Finds out what a task may do before it runs, from its code and that of the functions that it names.

This mainly decides whether the hosts of a step can run a script each by itself: see `hosts`. It can't see all that a task does.
"""

from __future__ import annotations

import dis
import os
import re
import sys
from collections.abc import Callable, Iterator
from functools import partial
from types import CodeType, FunctionType, MethodType, ModuleType
from typing import Any

# The settings of Fabric 1 that choose hosts.
HOST_SETTINGS = {"hosts", "roles", "roledefs", "exclude_hosts", "host_string"}
CURRENT_HOST = {"host", "host_string"}
# As in `"ssh %(host_string)s" % env`.
HOST_IN_FORMAT = re.compile(r"[({](?:env\.)?host(?:_string)?[)}]")
CHANGING = {"append", "extend", "insert", "remove", "pop", "clear", "update", "setdefault"}
REMOTE = {"run", "sudo", "put", "open_shell", "reboot", "rsync_project", "upload_project", "upload_template"}
LOCAL = {"local", "lcd", "open", "get", "system", "subprocess", "shutil", "tarfile", "write_text"}
CONNECTING = {"Connection", "SerialGroup", "ThreadingGroup"}
SETTING_POOL = {"env", "settings", "parallel"}
ASKING = {"prompt", "confirm", "input", "getpass"}
# Their code is not looked into.
TOOLS = {"fabric", "invoke", "paramiko", "cryptography", "builtins", __name__.partition(".")[0]}
STANDARD_LIBRARY = os.path.dirname(os.__file__)
OBJECTS_MAX = 5000


class Traits:
    """`named` finds the task that a text names, as in `execute("deploy")`."""

    def __init__(self, task: object, named: Callable[[str], object] = lambda _: None) -> None:
        self.names: set[str] = set()
        self.texts: set[str] = set()
        # The name of a function with `@runs_once` that it is or calls.
        self.once: str | None = None
        self.chooses_hosts = False
        self.names_hosts = False
        self.needs_host = False
        self.names_tmp = False
        self.is_serial = False
        self.keeps_state = False
        # The smallest `pool_size` of Fabric 1 that it may have, or 0.
        self.pool_size = 0
        self.has_group = False
        self.named = named
        seen: dict[int, object] = {}
        waiting = [task]
        while waiting and len(seen) < OBJECTS_MAX:
            value = waiting.pop()
            if id(value) not in seen:
                seen[id(value)] = value
                waiting += self.look_at(value)
        self.needs_host |= bool(self.names & REMOTE)

    @property
    def asks(self) -> bool:
        return bool(self.names & ASKING)

    @property
    def executes(self) -> bool:
        return "execute" in self.names

    @property
    def executes_elsewhere(self) -> bool:
        return self.executes and (self.names_hosts or self.chooses_hosts or bool(self.texts & {"host", "hosts", "role", "roles"}))

    @property
    def shares_files(self) -> bool:
        """Whether it may use a file with a fixed name in `/tmp`, which all jobs of a step share."""
        return self.names_tmp and bool(self.names & LOCAL)

    @property
    def connects_elsewhere(self) -> bool:
        """Whether it may open connections of its own, so that the jobs of a step would work on one host at the same time."""
        return bool(self.names & CONNECTING) or "host_string" in self.texts or self.chooses_hosts and self.needs_host

    def look_at(self, value: object) -> Iterator[object]:
        """Notes what an object says by itself, and yields those that it leads to."""
        self.has_group |= is_group(value)
        if isinstance(value, str):
            self.texts.add(value)
            self.names_tmp |= is_tmp(value)
        elif isinstance(value, (MethodType, staticmethod, classmethod)):
            yield value.__func__
        elif isinstance(value, partial):
            yield from (value.func, *value.args, *value.keywords.values())
        elif type(value) in (list, tuple, dict):
            members: Any = value.values() if isinstance(value, dict) else value
            yield from filter(callable, members)
        elif isinstance(value, type):
            yield from (member for base in value.__mro__ if is_own(base.__module__) for member in vars(base).values())
        elif callable(value) or is_own(type(value).__module__):
            marks = getattr(value, "__dict__", {})
            self.once = self.once or marks.get("once_as")
            self.names_hosts |= bool(marks.get("hosts") or marks.get("roles"))
            self.is_serial |= marks.get("serial") is True
            self.limit_pool(marks.get("pool_size"))
            # Fabric 1 marks all that connects to the current host like this.
            self.needs_host |= "undecorated" in marks
            yield from (marks[name] for name in ("wrapped", "__wrapped__", "body") if name in marks)
            yield from self.read(value) if isinstance(value, FunctionType) else [type(value)]

    def limit_pool(self, size: object) -> None:
        """Fabric accepts a text, too."""
        if isinstance(size, (int, str)) and str(size).isdecimal() and int(size):
            self.pool_size = min(self.pool_size or int(size), int(size))

    def read(self, function: FunctionType) -> Iterator[object]:
        if not is_own(str(function.__globals__.get("__name__"))):
            return
        for cell in function.__closure__ or ():
            try:
                yield cell.cell_contents
            except ValueError:
                # The variable has no value yet.
                continue
        yield from function.__defaults__ or ()
        for code in with_inner(function.__code__):
            constants = [part for value in code.co_consts for part in (value if isinstance(value, tuple) else [value])]
            texts = {value for value in constants if isinstance(value, str)}
            self.names.update(code.co_names)
            self.texts.update(texts)
            self.chooses_hosts |= chooses_hosts(code)
            self.needs_host |= reads_host(code) or "env" in code.co_names and any(map(HOST_IN_FORMAT.search, texts))
            self.keeps_state |= any(step.opname == "STORE_GLOBAL" for step in dis.get_instructions(code))
            self.names_tmp |= any(map(is_tmp, texts)) and names_own_tmp(code)
            if "pool_size" in {*code.co_names, *texts} and SETTING_POOL.intersection(code.co_names):
                # Its value is only known when the task runs.
                self.limit_pool(1)
            if "execute" in code.co_names:
                yield from map(self.named, texts)
            yield from used(function.__globals__, code.co_names, set())


def used(values: dict[str, object], names: tuple[str, ...], modules: set[int]) -> Iterator[object]:
    """The values that have these names, also in the modules that have one of them."""
    for value in (values[name] for name in names if name in values):
        if not isinstance(value, ModuleType):
            yield value
        elif id(value) not in modules:
            modules.add(id(value))
            yield from used(vars(value), names, modules)


def is_own(module: str) -> bool:
    """Whether a module belongs to the script, or to a library that it has brought."""
    file = getattr(sys.modules.get(module), "__file__", None) or STANDARD_LIBRARY
    is_standard = file.startswith(STANDARD_LIBRARY) and "-packages" not in file
    return module.startswith("fabric.contrib.") or not is_standard and module.partition(".")[0] not in TOOLS


def is_group(value: object) -> bool:
    """Whether it is a group of Fabric 2 or 3, or its class under any name."""
    kind = value if issubclass(type(value), type) else type(value)
    return any(base.__module__ == "fabric.group" and base.__name__ == "Group" for base in getattr(kind, "__mro__", ()))


def with_inner(code: CodeType) -> Iterator[CodeType]:
    yield code
    for value in code.co_consts:
        if isinstance(value, CodeType):
            yield from with_inner(value)


def chooses_hosts(code: CodeType) -> bool:
    """Whether it changes one of `HOST_SETTINGS`."""
    if "env" not in code.co_names:
        return False
    steps = list(dis.get_instructions(code))
    for at, step in enumerate(steps):
        following = steps[at + 1 : at + 3]
        if not isinstance(step.argval, str):
            continue
        # `env.update(STAGES[name])` may set anything.
        if step.argval == "env" and following and following[0].argval == "update":
            return True
        # So may `env[key] = value`.
        kinds = [it.opname for it in following]
        if step.argval == "env" and kinds[1:] == ["STORE_SUBSCR"] and kinds[0] != "LOAD_CONST":
            return True
        if step.argval in HOST_SETTINGS:
            is_changed = any(it.opname == "STORE_SUBSCR" or str(it.argval) in CHANGING for it in following)
            if step.opname == "STORE_ATTR" or is_changed:
                return True
    return "setattr" in code.co_names


def reads_host(code: CodeType) -> bool:
    """Whether it uses the current host, as `local(f"ssh {env.host}")` does."""
    if "env" not in code.co_names or not CURRENT_HOST.intersection(code.co_names):
        return False
    steps = list(dis.get_instructions(code))
    uses = {step.opname for at, step in enumerate(steps) if str(step.argval) in CURRENT_HOST and steps[at - 1].argval == "env"}
    return uses == {"LOAD_ATTR"}


def is_tmp(text: str) -> bool:
    return "/tmp/" in text or text.endswith("/tmp")


def names_own_tmp(code: CodeType) -> bool:
    """Whether it names `/tmp` in a statement that is not about a host."""
    is_remote, before = False, None
    for step in dis.get_instructions(code):
        if step.opname == "POP_TOP" or step.opname.startswith("STORE_"):
            is_remote = False
        elif step.opname == "LOAD_CONST":
            if isinstance(step.argval, str) and is_tmp(step.argval) and not is_remote:
                return True
        elif str(step.argval) in REMOTE | {"cd", "exists"} and before != "subprocess":
            is_remote = True
        before = step.argval
    return False
