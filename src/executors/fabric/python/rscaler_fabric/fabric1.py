"""Runs the tasks of a Fabric 1 file, with fab-classic."""

import inspect
import os
import re
import sys
import time
from functools import partial
from multiprocessing.context import ForkContext

# Paramiko can do without `invoke`, which takes a third of the time to start.
sys.modules["invoke"] = None
import paramiko

del sys.modules["invoke"]

from fabric import api, auth, decorators, io, main, network, operations, state
from fabric.contrib import console
from fabric.exceptions import NetworkError
from fabric.task_utils import crawl

from rscaler_gateway import Failure

from .profile import HostPassword, ProfileUser
from .results import Results
from .step import Step

FABRIC_PROMPT = operations.prompt
FABRIC_RUNS_ONCE = decorators.runs_once
# How often Fabric looks for errors of its threads while a command runs, in seconds.
CHECK_EVERY = 0.5
HOST_OPTIONS = {"host", "hosts", "role", "roles", "exclude_hosts", "task"}
FAILED_COMMAND = re.compile(r"\w+\(\) received nonzero return code (\d+) while executing!\s+Requested: (.*?)\nExecuted: ", re.S)


def run(job, ask):
    network.connect = connect
    network._password_prompt = lambda *_: ask(f"Password for sudo on {state.env.host_string}", secret=True)
    io.get_password, io.set_password = partial(sudo_password, job["host"]), keep_sudo_password
    api.prompt = console.prompt = operations.prompt = partial(prompt, ask)
    api.runs_once = decorators.runs_once = runs_once
    ForkContext.Queue = lambda _: Results()
    # Fabric passes this on to commands, and its end, too. So it never ends.
    sys.stdin = os.fdopen(os.pipe()[0])
    operations.input_loop = partial(pass_input, sys.stdin)

    hosts = [job["host"]] if job["host"] else []
    state.env.update(
        abort_exception=failure,
        hosts=list(hosts),
        parallel=job["parallel"],
        real_fabfile=job["fabfile"],
        sudo_password=job["sudo_password"],
        tasks=job["tasks"],
        user=job["user"],
    )
    state.commands.update(main.load_fabfile(job["fabfile"])[1])
    if hosts:
        # The fabfile may have set its own.
        state.env.update(hosts=list(hosts), roles=[])

    calls = main.parse_arguments(job["tasks"])
    for name, *_ in calls:
        if not crawl(name, state.commands):
            raise Failure(f"{os.path.basename(job['fabfile'])} has no task `{name}`")
    step = Step(job)
    if hosts and all(getattr(crawl(name, state.commands), "is_once", False) for name, *_ in calls):
        # As with `fab --hosts`: once for all hosts, and not for each.
        hosts = step.names
        if not step.is_first:
            print(f"[{job['host']}] `{'`, `'.join(job['tasks'])}` runs once for all hosts: see {hosts[0]}")
            return
        state.env.hosts = list(hosts)
    skipped = []
    for name, arguments, options, named_hosts, roles, excluded in calls:
        if not (named_hosts or roles):
            # An earlier task may have set the roles.
            own_hosts = hosts_of(crawl(name, state.commands))
            named_hosts = step.select(name, own_hosts, hosts)
            if hosts and not named_hosts:
                skipped.append((name, own_hosts))
                continue
        options = {**parameters_for(crawl(name, state.commands), len(arguments), job["parameters"]), **options}
        api.execute(name, *arguments, hosts=named_hosts, roles=roles, exclude_hosts=excluded, **options)
    if len(skipped) == len(calls):
        step.require_work(skipped)


def parameters_for(task, given, parameters):
    """Those of `parameters` for which a task has an argument, after the `given` ones. Fabric keeps the names of `HOST_OPTIONS`."""
    while hasattr(task, "wrapped"):
        task = task.wrapped
    names = list(inspect.signature(getattr(task, "run", task)).parameters)[given:] if parameters else []
    return {name: parameters[name] for name in names if name in parameters and name not in HOST_OPTIONS}


def pass_input(empty_input, channel, file, has_terminal):
    """Fabric looks for input and for the command's end 100 times a second. With 100 hosts, that takes all of the peer's CPU."""
    if file is empty_input:
        channel.exit_status_ready = partial(channel.status_event.wait, CHECK_EVERY)
    else:
        io.input_loop(channel, file, has_terminal)


def runs_once(function):
    """Fabric's decorator, which leaves no mark."""
    task = FABRIC_RUNS_ONCE(function)
    task.is_once = True
    return task


def hosts_of(task):
    """The hosts that a task names with `@hosts` or `@roles`."""
    hosts = list(getattr(task, "hosts", None) or [])
    for role in getattr(task, "roles", None) or []:
        if role not in state.env.roledefs:
            raise Failure(f"`env.roledefs` has no role `{role}`")
        named = state.env.roledefs[role]
        named = named.get("hosts", []) if isinstance(named, dict) else named
        hosts += named() if callable(named) else named
    return [network.parse_host_string(host.strip()) for host in hosts]


def failure(message):
    """Fabric raises this after `abort`, and if a command fails."""
    command = FAILED_COMMAND.match(message)
    if command:
        message = f"`{command[2]}` failed on {state.env.host_string} with exit code {command[1]}"
    return Failure(message)


def connect(user, host, port, cache, seek_gateway=True):
    """Replaces Fabric's own function, which asks for a login password if it can't connect."""
    env = state.env
    is_named = "@" in env.host_string or not isinstance(env.user, ProfileUser)
    for attempts_left in reversed(range(env.connection_attempts)):
        client = paramiko.SSHClient()
        try:
            client.connect(host, username=user if is_named else None)
            return client
        except (paramiko.SSHException, OSError) as error:
            if not attempts_left:
                raise NetworkError(str(error))
            time.sleep(env.timeout)


def sudo_password(own_host, user, host, port):
    """Replaces Fabric's own function, which gives each host the same password."""
    password = auth.get_password(user, host, port)
    is_foreign = isinstance(password, HostPassword) and host != own_host
    return auth.get_password(user, host, port, login_only=True) if is_foreign else password


def keep_sudo_password(user, host, port, password):
    """Replaces Fabric's own function, which keeps an answer for all hosts."""
    state.env.sudo_passwords[network.join_host_strings(user, host, port)] = password


def prompt(ask, text, key=None, default="", validate=None):
    """Fabric's `prompt`, but the default value is not a part of the text."""

    def answer(_):
        given = ask(text.strip(), default=str(default) or None)
        return "" if given == str(default) else given

    def check(value):
        try:
            return validate(value)
        except Exception as error:
            # Fabric prints this attribute, which exceptions only had in Python 2.
            error.message = str(error)
            raise

    operations.input = answer
    return FABRIC_PROMPT(text, key, default, check if callable(validate) else validate)
