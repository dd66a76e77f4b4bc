"""Runs one job: tasks of a fabfile, usually for one host.

The peer sends it as `{"fabfile": "/dir/deploy.py", "tasks": ["deploy:version=2.5"], "host": "web01", "user": "deploy",
"sudo_password": null, "parallel": false, "step_nodes": [{"name": "web01", "hostname": "10.0.1.11", "port": 22, "user": "deploy"}]}`.
The tasks are written as on the command line of `fab`. If `host` is null, the fabfile's own hosts and roles apply. `user` is the login
user of the host's SSH profile, or null if there is no single host. Each host of a step has its own job. The job of the first one gets
all of them as `step_nodes`, and the others only get the first one and their own.

`environment` has the job's variables. A task gets each of `parameters` for which it has an argument, unless `tasks` gives that.

The job's working directory is its own. What it fetches stays there, besides links to the files of the fabfile's directory.
"""

import atexit
import builtins
import getpass
import os
import shutil
import sys
import tempfile
import threading
import traceback

from rscaler_gateway import Control

from .nodes import use_gateway
from .profile import HostPassword, ProfileUser


def run(adapter):
    control = Control()
    job = control.receive()
    job["user"] = ProfileUser(job["user"] or "rscaler")
    job["sudo_password"] = job["sudo_password"] and HostPassword(job["sudo_password"])
    os.environ.update(job["environment"])
    use_gateway()
    builtins.input = lambda text="": control.ask(str(text).strip())
    getpass.getpass = lambda prompt="Password: ", *_, **__: control.ask(prompt.strip(), secret=True)

    directory = os.path.dirname(job["fabfile"])
    sys.path.insert(0, directory)
    link_files(directory)
    home = tempfile.tempdir = tempfile.mkdtemp(prefix=".home-", dir=os.getcwd())
    # The last one is for scripts that pack the files beside them, which are links here.
    os.environ.update(HOME=home, TMPDIR=home, TAR_OPTIONS="--dereference")

    exit_code, reason = 0, None
    try:
        adapter.run(job, control.ask)
    except BaseException as error:
        exit_code, reason = explain(error, directory)
    for thread in threading.enumerate():
        if thread is not threading.current_thread() and not thread.daemon:
            thread.join()
    shutil.rmtree(home, ignore_errors=True)
    sys.stdout.flush()
    control.send({"end": {"succeeded": exit_code == 0, "exit_code": exit_code, "reason": reason}})
    atexit._run_exitfuncs()
    # This skips the clean-up of Python's memory, which takes 0.1 s of CPU in a process that `serve` forked.
    os._exit(exit_code)


def link_files(directory):
    """Lets tasks find the files beside the fabfile in the working directory, as if they ran where these are."""
    for entry in os.scandir(directory):
        if not os.path.lexists(entry.name):
            os.symlink(entry.path, entry.name)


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
