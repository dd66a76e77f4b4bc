"""Runs the tasks of a Fabric 2 or 3 file."""

import os
import shlex
import sys
from collections.abc import Iterable
from difflib import get_close_matches
from functools import cache, partial, partialmethod
from itertools import chain
from types import SimpleNamespace
from typing import Any

# Fabric imports this for its own tests, and with it `asyncio`, which takes a quarter of the time to start.
sys.modules["unittest.mock"] = SimpleNamespace(Mock=None)
import invoke

del sys.modules["unittest.mock"]

from fabric import Config, Connection, Remote
from fabric.exceptions import GroupException
from fabric.executor import Executor
from fabric.main import program
from invoke import Collection, Context, Runner
from invoke.config import merge_dicts
from invoke.exceptions import Exit, Failure as FailedCommand, ParseError, ThreadException, UnexpectedExit
from invoke.watchers import FailingResponder
from paramiko import SSHException

from rscaler_gateway import Failure

from . import alias, watch3
from .choice3 import Chooser
from .hosts import Host
from .nodes import look_up, sudo_password_of
from .profile import HostPassword, ProfileUser
from .typist import Keyboard, Typist

FABRIC_DEFAULTS = Config.global_defaults
FABRIC_SUDO = Context._sudo
FABRIC_CONTEXTS = Collection.to_contexts
FABRIC_EXPAND = Executor.expand_calls
FABRIC_CONNECTION = Connection.__init__
FABRIC_START = Remote.send_start_message
FABRIC_INPUT = Runner.handle_stdin
# Stands for the password of the host that follows, which is not known yet.
UNKNOWN_PASSWORD = "\0password for "
BOOLEANS = dict.fromkeys(["true", "yes", "on", "1"], True) | dict.fromkeys(["false", "no", "off", "0"], False)


def run(job, control, step):
    """Runs the real `fab`, whose parts that need a terminal or the network are replaced."""
    settings = {
        "load_ssh_configs": False,
        "sudo": {"password": job["sudo_password"]},
        "user": job["user"],
    }
    alias.install()
    watch3.install(partial(visit_group, step), partial(members_in_turns, step))
    Config.global_defaults = staticmethod(lambda: merge_dicts(FABRIC_DEFAULTS(), settings))
    Connection.open_gateway = lambda _: None
    Connection.__init__ = make_connection
    Context._sudo = sudo
    SudoResponder.ask = staticmethod(cache(lambda host: control.ask(f"Password for sudo on {host}", secret=True)))
    invoke.context.FailingResponder = SudoResponder
    Remote.send_start_message = partialmethod(start_command, control)
    Runner.handle_stdin = pass_input
    Collection.to_contexts = partialmethod(to_contexts, job["parameters"], job["results"]["missing"])
    Executor.expand_calls = partialmethod(expand_calls, step)
    if job["is_check"]:
        program.execute = lambda: None

    directory, name = os.path.split(job["fabfile"])
    command = ["fab", "--search-root", directory, "--collection", os.path.splitext(name)[0], "--hosts", ",".join(step.names)]
    for task in job["tasks"]:
        command += shlex.split(task)
    sys.argv = command
    try:
        program.run()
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


def to_contexts(collection, parameters, missing, *arguments, **options):
    """Makes parameters the defaults of the tasks' arguments. On a command line, a value such as `--force` would be an option."""
    contexts = FABRIC_CONTEXTS(collection, *arguments, **options)
    for argument in (argument for context in contexts for argument in context.args.values()):
        if argument.name in parameters:
            argument.default = converted(argument.name, parameters[argument.name], argument.kind)
            if argument.kind is list:
                argument._value = argument.default
        elif argument.name in missing:
            argument.default = Exit(missing[argument.name])
    return contexts


def converted(name, text, kind):
    """The value for an argument whose default has this type, or the error to raise if its task is called."""
    try:
        return BOOLEANS[text.lower()] if kind is bool else [text] if kind is list else kind(text)
    except (KeyError, ValueError):
        return Exit(f"the parameter `{name}` must be {'true or false' if kind is bool else 'a number'}")
    except TypeError:
        return text


def make_connection(connection, *arguments, **options):
    """Replaces `Connection.__init__`: `user` and `port` are those of the node, unless the script has named others."""
    FABRIC_CONNECTION(connection, *arguments, **options)
    node = node_of(connection)
    if node.get("user") and isinstance(connection.user, ProfileUser):
        connection.user = ProfileUser(node["user"])
    if node.get("port") and connection.port == 22:
        connection.port = node["port"]


def node_of(connection):
    return look_up(connection.host, connection.port, connection.user)


def visit_group(step: Any, connection: Any, members: list[Any]) -> None:
    if step.apart_for or step.spared:
        step.visit_group(node_of(connection).get("name"), [node_of(member).get("name") for member in members])


def members_in_turns(step: Any, group: Any) -> Iterable[Any]:
    """A release leaves out members of a group as it does hosts of a task. A group of only other hosts may be the balancers."""
    members = group.copy()
    if not (step.dead or step.excusable or step.up_to_date) or not all(isinstance(it, Connection) for it in members):
        return members
    hosts = [Host(member, member.host, node_of(member)) for member in members]
    if any(host.node in step.nodes for host in hosts):
        hosts = step.without_up_to_date(type(group).__name__, hosts)
    return (host.given for host in step.in_turns(type(group).__name__, hosts))


def expand_calls(executor, step, calls, apply_hosts=True):
    """Replaces the method with which Fabric makes a call for each task and host."""
    if not apply_hosts:
        # These run before or after another task.
        return FABRIC_EXPAND(executor, calls, apply_hosts)
    for value in (value for call in calls for value in call.kwargs.values()):
        if isinstance(value, Exit):
            raise value
    # The command after `--`.
    own = [call for call in FABRIC_EXPAND(executor, []) if step.is_together or call.init_kwargs["host"] == step.own]
    return chain(Chooser(executor, step, node_of).expand(calls), (call for call in own if call.init_kwargs["host"] not in step.dead))


def start_command(runner, control, command):
    """Replaces the method with which Fabric starts a command on a host."""
    if isinstance(runner.streams["in"], Keyboard):
        has_others = any(not isinstance(watcher, SudoResponder) for watcher in runner.watchers)
        has_sudo = any(isinstance(watcher, SudoResponder) for watcher in runner.watchers)
        label = f"a command on {runner.context.host}"
        runner.typist = Typist(runner.channel, control.offer, label, lambda has_answered: has_others or has_sudo and not has_answered)
        runner.typist.sudo_prompt = runner.context.config.sudo.prompt if has_sudo else None
    else:
        runner.typist = None
    FABRIC_START(runner, command)


def pass_input(runner, input_, output, echo=False):
    """Replaces the method with which Fabric passes its own input on to a command."""
    if not isinstance(input_, Keyboard):
        FABRIC_INPUT(runner, input_, output, echo)
    elif getattr(runner, "typist", None):
        runner.typist.serve(runner.using_pty, runner.program_finished.is_set)
    elif not (runner.using_pty or runner.watchers):
        runner.close_proc_stdin()


def sudo(context, runner, command, **options):
    """Gives each host its own password, or asks for it."""
    host = getattr(context, "host", None)
    password = options.pop("password", context.config.sudo.password)
    if password is None or isinstance(password, HostPassword):
        password = isinstance(context, Connection) and sudo_password_of(node_of(context).get("name")) or f"{UNKNOWN_PASSWORD}{host}"
    return FABRIC_SUDO(context, runner, command, password=password, **options)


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
    if isinstance(error, ParseError) and str(error).startswith("No idea what"):
        word = str(error).split("'")[1]
        close = get_close_matches(word, list(program.collection.task_names), 1)
        return f"the script has no task or argument `{word}`" + "".join(f": did you mean `{name}`?" for name in close)
    if isinstance(error, Exit):
        return error.message or f"the task ended with exit code {error.code}"
    return str(error).partition("\n")[0]
