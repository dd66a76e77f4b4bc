"""Runs the tasks of a Fabric 1 file, with fab-classic."""

import inspect
import os
import re
import sys
import time
import traceback
from contextlib import suppress
from difflib import get_close_matches
from functools import partial, wraps
from multiprocessing.context import ForkContext

# Paramiko can do without `invoke`, which takes a third of the time to start.
sys.modules["invoke"] = None
import paramiko

del sys.modules["invoke"]

from fabric import api, auth, decorators, io, main, network, operations, state, tasks
from fabric.contrib import console
from fabric.exceptions import NetworkError
from fabric.task_utils import crawl

from rscaler_gateway import Failure

from .choice1 import Chooser, Skipped
from .nodes import look_up, sudo_password_of
from .profile import HostPassword, ProfilePort, ProfileUser
from .results import Results
from .typist import Typist

FABRIC_PROMPT = operations.prompt
FABRIC_RUNS_ONCE = decorators.runs_once
FABRIC_LOAD = main.load_fabfile
FABRIC_COMMAND = operations._execute
# How often Fabric looks for errors of its threads while a command runs, in seconds.
CHECK_EVERY = 0.5
HOST_OPTIONS = {"host", "hosts", "role", "roles", "exclude_hosts", "task"}
FAILED_COMMAND = re.compile(r"\w+\(\) received nonzero return code (\d+) while executing!\s+Requested: (.*?)\nExecuted: ", re.S)


def run(job, control, step):
    """Runs the real `fab`, whose parts that need a terminal or the network are replaced."""
    ask = control.ask
    network.connect = connect
    network._password_prompt = lambda *_: ask(f"Password for sudo on {state.env.host_string}", secret=True)
    io.get_password, io.set_password = sudo_password, keep_sudo_password
    api.prompt = console.prompt = operations.prompt = partial(prompt, ask)
    api.runs_once = decorators.runs_once = partial(runs_once, step)
    # Fabtools imports the name that this class has in Fabric 1.
    operations._AttributeString = operations._stdoutString
    ForkContext.Queue = lambda _: Results()
    operations._execute = partial(run_command, control)
    operations.input_loop = pass_input
    tasks.to_dict = settings_for
    main.load_fabfile = partial(load, job, step)
    # `job` prints errors, without the calls that lead to the fabfile.
    sys.excepthook = lambda *_: None
    sys.argv = ["fab", "--fabfile", job["fabfile"], "--hosts", ",".join(step.names), *job["tasks"]]
    try:
        main.main()
    except SystemExit as end:
        # Fabric exits while it handles the exception.
        caller = traceback.extract_tb(end.__traceback__)[-1]
        if caller.filename == main.__file__ and isinstance(end.__context__, Exception):
            raise end.__context__ from None
        raise


def load(job, step, path):
    """Replaces Fabric's own function, which `fab` calls when it has read its options."""
    state.env.update(abort_exception=failure, sudo_password=job["sudo_password"], user=job["user"])
    chooser = Chooser(step, look_up)
    loaded = FABRIC_LOAD(path)
    state.commands.update(loaded[1])
    calls = main.parse_arguments(job["tasks"])
    for name, *_ in calls:
        if not crawl(name, state.commands) and not state.env.skip_unknown_tasks:
            close = get_close_matches(name, main._task_names(state.commands), 1)
            raise Failure(f"{os.path.basename(path)} has no task `{name}`" + "".join(f": did you mean `{it}`?" for it in close))
    if job["is_check"]:
        for name, arguments, options, *_ in calls:
            check_arguments(name, arguments, options, job["parameters"])
        sys.exit(0)
    for name, arguments, options, *_ in calls:
        task = crawl(name, state.commands)
        for result, why in parameters_for(task, len(arguments), job["results"]["missing"] if task else {}).items():
            if result not in options:
                raise Failure(why)
    chooser.begin(calls)
    main.execute = partial(execute, chooser, job["parameters"])
    return loaded


def check_arguments(name, arguments, options, parameters):
    task = crawl(name, state.commands)
    if task:
        try:
            signature_of(task).bind(*arguments, **{**parameters_for(task, len(arguments), parameters), **options})
        except TypeError as error:
            raise Failure(f"`{name}` can't be called like this: {error}")


def execute(chooser, parameters, name, /, *arguments, **options):
    """Runs a task of the command line."""
    task = crawl(name, state.commands)
    if not task:
        return api.execute(name)

    def begin():
        with suppress(Skipped):
            api.execute(name, *arguments, **{**parameters_for(task, len(arguments), parameters), **options})

    chooser.execute(begin)


def settings_for(host_string):
    """Replaces Fabric's `to_dict`: `env.user` and `env.port` are those of the node, unless the script has named others."""
    settings = network.to_dict(host_string)
    node = look_up(settings["host"], settings["port"], settings["user"])
    if node.get("user") and isinstance(settings["user"], ProfileUser):
        settings["user"] = ProfileUser(node["user"])
    if node.get("port") and (isinstance(settings["port"], ProfilePort) or str(settings["port"]) == "22"):
        settings["port"] = ProfilePort(node["port"])
    return settings


def signature_of(task):
    while hasattr(task, "wrapped"):
        task = task.wrapped
    return inspect.signature(getattr(task, "run", task))


def parameters_for(task, given, parameters):
    """Those of `parameters` for which a task has an argument, after the `given` ones. Fabric keeps the names of `HOST_OPTIONS`."""
    names = list(signature_of(task).parameters)[given:] if parameters else []
    return {name: parameters[name] for name in names if name in parameters and name not in HOST_OPTIONS}


def run_command(control, channel, command, *arguments, **options):
    """Replaces the function with which Fabric runs a command on a host."""
    if options.get("stdin") in (None, sys.stdin):
        has_prompts, has_sudo = bool(state.env.prompts), state.env.sudo_prompt in (command or "")
        label = f"a command on {state.env.host_string}"
        channel.typist = Typist(channel, control.offer, label, lambda has_answered: has_prompts or has_sudo and not has_answered)
        channel.typist.sudo_prompt = state.env.sudo_prompt
    return FABRIC_COMMAND(channel, command, *arguments, **options)


def pass_input(channel, file, has_terminal):
    """Fabric looks for input and for the command's end 100 times a second. With 100 hosts, that takes all of the peer's CPU."""
    if hasattr(channel, "typist"):
        channel.exit_status_ready = partial(channel.status_event.wait, CHECK_EVERY)
        channel.typist.serve(has_terminal)
    else:
        io.input_loop(channel, file, has_terminal)


def runs_once(step, function):
    """Fabric's decorator, which leaves no mark."""
    name = getattr(function, "__name__", "a task")

    @wraps(function)
    def guarded(*arguments, **options):
        if step.batches - step.nodes and not step.is_preparing:
            step.refuse(f"`{name}` has `@runs_once`, but would run in each batch: give it a step of its own, with `runs: once`")
        elif not (step.may_gather or step.is_preparing):
            step.refuse(step.explain_conflict(f"`{name}` runs once for all hosts"))
        elif not (step.is_together or step.is_preparing):
            raise Failure(
                f"`{name}` has `@runs_once`, which was not known before the hosts began side by side: "
                "import it at the top of the fabfile, or write `fab: one`"
            )
        return function(*arguments, **options)

    task = FABRIC_RUNS_ONCE(decorators._wrap_as_new(function, guarded))
    task.once_as = name
    return task


def failure(message):
    """Fabric raises this after `abort`, and if a command fails."""
    command = FAILED_COMMAND.match(message)
    if command:
        message = f"`{command[2]}` failed on {state.env.host_string} with exit code {command[1]}"
    return Failure(message)


def connect(user, host, port, cache, seek_gateway=True):
    """Replaces Fabric's own function, which asks for a login password if it can't connect."""
    env = state.env
    # Fabric has made texts of them again, and has added those of the current host to a host that names none.
    named = network.parse_host_string(env.host_string or host)
    is_named = named["user"] or not isinstance(env.user, ProfileUser)
    if not named["port"] and isinstance(env.port, ProfilePort) and port == env.port:
        port = None
    for attempts_left in reversed(range(env.connection_attempts)):
        client = paramiko.SSHClient()
        try:
            client.connect(host, port, username=user if is_named else None)
            return client
        except (paramiko.SSHException, OSError) as error:
            if not attempts_left:
                raise NetworkError(str(error))
            time.sleep(env.timeout)


def sudo_password(user, host, port):
    """Replaces Fabric's own function, which gives each host the same password."""
    password = auth.get_password(user, host, port)
    if password and not isinstance(password, HostPassword) and password != auth.get_password(user, host, port, login_only=True):
        return password
    return sudo_password_of(look_up(host, port, user).get("name")) or auth.get_password(user, host, port, login_only=True)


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
