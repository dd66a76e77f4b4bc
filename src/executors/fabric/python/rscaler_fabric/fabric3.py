"""Runs the tasks of a Fabric 2 or 3 file."""

import io
import os
import shlex
import sys
from functools import cache, partialmethod
from types import SimpleNamespace

# Fabric imports this for its own tests, and with it `asyncio`, which takes a quarter of the time to start.
sys.modules["unittest.mock"] = SimpleNamespace(Mock=None)
import invoke

del sys.modules["unittest.mock"]

from fabric import Config, Connection
from fabric.connection import derive_shorthand
from fabric.exceptions import GroupException
from fabric.executor import Executor
from fabric.main import program
from invoke import Collection, Context
from invoke.config import merge_dicts
from invoke.exceptions import Exit, Failure as FailedCommand, ThreadException, UnexpectedExit
from invoke.watchers import FailingResponder
from paramiko import SSHException

from rscaler_gateway import Failure

from .profile import HostPassword
from .step import Step

FABRIC_DEFAULTS = Config.global_defaults
FABRIC_SUDO = Context._sudo
FABRIC_CONTEXTS = Collection.to_contexts
FABRIC_EXPAND = Executor.expand_calls
# Stands for the password of the host that follows, which is not known yet.
UNKNOWN_PASSWORD = "\0password for "
BOOLEANS = dict.fromkeys(["true", "yes", "on", "1"], True) | dict.fromkeys(["false", "no", "off", "0"], False)


def run(job, ask):
    settings = {
        "load_ssh_configs": False,
        "sudo": {"password": job["sudo_password"]},
        "user": job["user"],
    }
    Config.global_defaults = staticmethod(lambda: merge_dicts(FABRIC_DEFAULTS(), settings))
    Connection.open_gateway = lambda _: None
    Context._sudo = partialmethod(sudo, job["host"])
    SudoResponder.ask = staticmethod(cache(lambda host: ask(f"Password for sudo on {host}", secret=True)))
    invoke.context.FailingResponder = SudoResponder

    # This isn't a file. So local commands run without a terminal, even with `pty=True`: a confined process can't open one.
    sys.stdin = io.StringIO()

    Collection.to_contexts = partialmethod(to_contexts, job["parameters"])
    Executor.expand_calls = partialmethod(expand_calls, Step(job))
    directory, name = os.path.split(job["fabfile"])
    command = ["fab", "--search-root", directory, "--collection", os.path.splitext(name)[0]]
    if job["host"]:
        command += ["--hosts", job["host"]]
    for task in job["tasks"]:
        command += shlex.split(task)
    try:
        program.run(command)
    except ThreadException as error:
        raise error.exceptions[0].value from None
    except (GroupException, FailedCommand, SSHException) as error:
        failures = error.result.failed.values() if isinstance(error, GroupException) else [error]
        print(*failures, sep="\n", file=sys.stderr)
        raise Failure(explain(error))
    except SystemExit as end:
        # Fabric exits while it handles the exception that says why.
        if type(end) is SystemExit and end.code and end.__context__:
            raise Failure(explain(end.__context__), end.code)
        raise


def to_contexts(collection, parameters, *arguments, **options):
    """Makes parameters the defaults of the tasks' arguments. On a command line, a value such as `--force` would be an option."""
    contexts = FABRIC_CONTEXTS(collection, *arguments, **options)
    for argument in (argument for context in contexts for argument in context.args.values()):
        if argument.name in parameters:
            argument.default = converted(argument.name, parameters[argument.name], argument.kind)
            if argument.kind is list:
                argument._value = argument.default
    return contexts


def converted(name, text, kind):
    """The value for an argument whose default has this type, or the error to raise if its task is called."""
    try:
        return BOOLEANS[text.lower()] if kind is bool else [text] if kind is list else kind(text)
    except (KeyError, ValueError):
        return Exit(f"the parameter `{name}` must be {'true or false' if kind is bool else 'a number'}")
    except TypeError:
        return text


def expand_calls(executor, step, calls, apply_hosts=True):
    """Leaves out tasks that are for other hosts, since `--hosts` replaces the hosts that they name."""
    # Tasks that run before or after others are no calls yet.
    for value in (value for call in calls for value in getattr(call, "kwargs", {}).values()):
        if isinstance(value, Exit):
            raise value
    host = executor.core[0].args.hosts.value
    if apply_hosts and host:
        tasks = [(call.name, hosts_of(executor, call)) for call in calls]
        step.require_work(tasks)
        calls = [call for call, task in zip(calls, tasks) if step.select(*task, [host])]
    return FABRIC_EXPAND(executor, calls, apply_hosts)


def hosts_of(executor, call):
    """The hosts that a task names with `@task(hosts=...)`."""
    return [
        {part: value or options.get(part) for part, value in derive_shorthand(options["host"]).items()}
        for options in executor.normalize_hosts(getattr(call, "hosts", None) or [])
    ]


def sudo(context, own_host, runner, command, **options):
    """Keeps the command's input open, which Fabric else closes at the end of its own: `sudo` reads the password from it."""
    host = getattr(context, "host", None)
    password = options.pop("password", context.config.sudo.password)
    if password is None or isinstance(password, HostPassword) and host != own_host:
        password = f"{UNKNOWN_PASSWORD}{host}"
    return FABRIC_SUDO(context, runner, command, **{"in_stream": False, "password": password, **options})


class SudoResponder(FailingResponder):
    """Answers `sudo`. Asks for a password that is not known, where Fabric would send the text `None`."""

    def submit(self, stream):
        for response in super().submit(stream):
            _, is_unknown, host = response.partition(UNKNOWN_PASSWORD)
            yield self.ask(host.strip()) + "\n" if is_unknown else response


def explain(error):
    if isinstance(error, GroupException):
        return "; ".join(f"{node.host}: {explain(why)}" for node, why in error.result.failed.items())
    if isinstance(error, UnexpectedExit):
        command = error.result.command.replace("sudo -S -p '[sudo] password: ' ", "sudo ")
        node = getattr(error.result, "connection", None)
        return f"`{command}` failed{f' on {node.host}' if node else ''} with exit code {error.result.exited}"
    if isinstance(error, Exit):
        return error.message or f"the task ended with exit code {error.code}"
    return str(error).partition("\n")[0]
