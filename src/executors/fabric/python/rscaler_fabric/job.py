"""Runs one job: tasks of a fabfile, usually for one host.

The peer sends it as
    {"fabfile": "/dir/deploy.py", "root": "/dir", "tasks": ["deploy:version=2.5"], "host": "web01", "user": "deploy",
     "step": {"nodes": ["web01", "web02"], "first": "web01", "is_limited": false, "apart_for": "batch", "is_stated": false,
              "parallelism": 1, "is_together": false, "is_canary": false,
              "batches": ["web01", "web02", "web03"], "spared": ["web03"], "dead": [], "excusable": [], "up_to_date": []},
     "results": {"values": {"release": "r42"}, "missing": {"backup": "why"}}, "sudo_password": "...", "is_check": false}

The tasks are written as on the command line of `fab`. Each node of a step has its own job: see `hosts`. `user` is the login user of
the host's SSH profile. The gateway gives the passwords of other nodes. A job that `is_check` loads the script, and only looks
whether it has the tasks.

`environment` has the job's variables. A task gets each of `parameters` for which it has an argument, unless `tasks` gives that.
The `results` of earlier steps count as both.

The job works in `root`, its own copy of the script's files.
"""

import atexit
import builtins
import getpass
import os
import sys
import threading
import traceback

from rscaler_gateway import Control, Failure

from .hosts import HandedOver, Step
from .logins import Logins
from .missing import guard_environment
from .nodes import use_gateway
from .profile import HostPassword, ProfileUser
from .typist import Keyboard


def run(adapter):
    control = Control()
    job = control.receive()
    job["user"] = ProfileUser(job["user"] or "rscaler")
    job["sudo_password"] = None if job["sudo_password"] is None else HostPassword(job["sudo_password"])
    os.environ.update({**job["results"]["values"], **job["environment"]})
    job["parameters"] = {**job["results"]["values"], **job["parameters"]}
    guard_environment(job["results"]["missing"])
    step = Step(job, Failure, Logins(control.send))
    use_gateway(step.visit, step.logins)
    builtins.input = lambda text="": control.ask(str(text).strip())
    getpass.getpass = lambda prompt="Password: ", *_, **__: control.ask(prompt.strip(), secret=True)
    # It is no file. So local commands of Fabric 3 run without a terminal, even with `pty=True`: a confined process can't open one.
    sys.stdin = Keyboard(control.ask)
    sys.path.insert(0, os.path.dirname(job["fabfile"]))
    os.environ["PWD"] = os.getcwd()

    exit_code, reason = 0, None
    try:
        adapter.run(job, control, step)
    except BaseException as error:
        if isinstance(error, HandedOver):
            control.send({"result": "handed_over"})
        exit_code, reason = explain(error, job["root"])
    if step.is_together and len(step.names) > 1:
        control.send({"result": "for_all"})
    if job["is_check"] and exit_code == 0:
        print("The script loads, and has all tasks of the action.")
    for thread in threading.enumerate():
        if thread is not threading.current_thread() and not thread.daemon:
            thread.join()
    sys.stdout.flush()
    control.send({"end": {"succeeded": exit_code == 0, "exit_code": exit_code, "reason": reason}})
    atexit._run_exitfuncs()
    # This skips the clean-up of Python's memory, which takes 0.1 s of CPU in a process that `serve` forked.
    os._exit(exit_code)


def explain(error, directory):
    """The exit code and the reason of a failure, in one line. Prints the error if Fabric did not."""
    if isinstance(error, SystemExit) and (error.code is None or isinstance(error.code, int)):
        return error.code or 0, " ".join(getattr(error, "message", "").split()) or None
    if isinstance(error, SystemExit):
        print(error.code, file=sys.stderr)
        return 1, " ".join(str(error.code).split())

    reason = " ".join(f"{type(error).__name__}: {error}".split())
    trace = error.__traceback__
    # The calls that lead to the fabfile are of no interest to its author.
    while trace and not trace.tb_frame.f_code.co_filename.startswith(directory):
        trace = trace.tb_next
    calls = [call for call in traceback.extract_tb(trace) if call.filename.startswith(directory)]
    if calls:
        reason += f" ({os.path.basename(calls[-1].filename)}, line {calls[-1].lineno})"
    traceback.print_exception(type(error), error, trace)
    return 1, reason
