"""Runs many jobs without starting Python and Fabric for each.

    peer -> {"start": {"id": "t1", "gateway": PATH, "token": "..", "directory": PATH, "stdout": PATH, "stderr": PATH,
                       "programs": PATH}}
    peer -> {"stop": "t1"}
    peer <- {"ended": {"id": "t1", "exit_code": 0, "is_clean": true}}

A negative exit code is the signal that ended the process. `is_clean` says that ended jobs have left nothing that a later one would
notice: no process, no temporary file, no shared memory, no change of this process.

Each job runs in a process of its own. All processes that it started end with it, even if they became daemons. Its output goes to
the files given, usually named pipes that the peer reads. At the end of the input, all jobs are stopped.
"""

import contextlib
import ctypes
import gc
import json
import os
import resource
import select
import signal
import sys

from . import job

PR_SET_PDEATHSIG = 1
PR_SET_DUMPABLE = 4
PR_SET_CHILD_SUBREAPER = 36
# How often to look for what an ended job left, in case it starts new processes all the time.
ROUNDS_MAX = 100


def run(adapter):
    # Otherwise a job could read the tokens of the others from the files of this process.
    set_option(PR_SET_DUMPABLE, 0)
    set_option(PR_SET_CHILD_SUBREAPER, 1)
    # Otherwise each job would copy the memory of all modules when it collects garbage.
    gc.freeze()
    requests = sys.stdin.buffer.raw
    # The ids of the jobs, by their processes.
    running = {}
    # A byte arrives here when a child has ended. Not every build of Python has os.pidfd_open().
    ended, wakeup = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
    signal.signal(signal.SIGCHLD, lambda *_: None)
    signal.set_wakeup_fd(wakeup, warn_on_full_buffer=False)
    at_start = shared_state()
    while True:
        for file in select.select([requests, ended], [], [])[0]:
            if file is not requests:
                os.read(ended, 4096)
                for process in [it for it in running if os.waitid(os.P_PID, it, os.WEXITED | os.WNOHANG | os.WNOWAIT)]:
                    name, exit_code = running.pop(process), end(process)
                    is_clean = kill_leftovers(set(running)) and shared_state() == at_start
                    print(json.dumps({"ended": {"id": name, "exit_code": exit_code, "is_clean": is_clean}}), flush=True)
                continue
            line = requests.readline()
            request = json.loads(line) if line else {}
            if "start" in request:
                running[start(request["start"], adapter, (ended, wakeup))] = request["start"]["id"]
                continue
            for process, name in running.items():
                if not line or name == request["stop"]:
                    os.killpg(process, signal.SIGKILL)
            if not line:
                kill_leftovers(set())
                return


def shared_state():
    """What jobs can change outside their own processes and files."""
    limits = [resource.getrlimit(getattr(resource, name)) for name in dir(resource) if name.startswith("RLIMIT_")]
    objects = []
    for kind in ("shm", "msg", "sem"):
        with contextlib.suppress(OSError), open(f"/proc/sysvipc/{kind}") as file:
            objects.append(file.read())
    home = [os.environ.get("HOME"), os.environ.get("TMPDIR")]
    for directory in filter(None, home + (["/var/tmp", "/dev/shm"] if home[1] == "/tmp" else [])):
        with contextlib.suppress(OSError):
            objects.append((sorted(os.listdir(directory)), os.stat(directory).st_mode))
    return limits, os.getpriority(os.PRIO_PROCESS, 0), os.sched_getaffinity(0), objects


def set_option(option, value):
    ctypes.CDLL(None).prctl(option, value)


def start(request, adapter, wakeup_pipe):
    process = os.fork()
    if process:
        os.setpgid(process, process)
        return process
    signal.set_wakeup_fd(-1)
    signal.signal(signal.SIGCHLD, signal.SIG_DFL)
    for file in wakeup_pipe:
        os.close(file)
    # The process that started this job is the one that ends it.
    set_option(PR_SET_PDEATHSIG, signal.SIGKILL)
    # Without namespaces, the sandbox reads the paths of some system calls from this process's memory.
    if "RSCALER_BROKERED" in os.environ:
        set_option(PR_SET_DUMPABLE, 1)
    # What loses its parent becomes a child of this process, and of the one that started it when this one has ended.
    set_option(PR_SET_CHILD_SUBREAPER, 1)
    os.chdir(request["directory"])
    os.environ.update(RSCALER_GATEWAY=request["gateway"], RSCALER_GATEWAY_TOKEN=request["token"])
    # As in a virtual environment that is active, `python` is the one that has the script's packages.
    os.environ["PATH"] = os.pathsep.join([request["programs"], os.path.dirname(sys.executable), *os.get_exec_path()])
    for number, path in enumerate([os.devnull, request["stdout"], request["stderr"]]):
        os.dup2(os.open(path, os.O_WRONLY | os.O_APPEND if number else os.O_RDONLY), number)
    job.run(adapter)


def end(process):
    """Ends the process group of a job. Returns the exit code."""
    os.killpg(process, signal.SIGKILL)
    _, status = os.waitpid(process, 0)
    return os.waitstatus_to_exitcode(status)


def kill_leftovers(jobs):
    """Kills what ended jobs have left: all children of this process that are not `jobs`. Returns whether none is left."""
    for _ in range(ROUNDS_MAX):
        try:
            with open("/proc/thread-self/children") as file:
                left = set(map(int, file.read().split())) - jobs
        except FileNotFoundError:
            # Some kernels don't have it.
            return False
        if not left:
            return True
        for process in left:
            os.kill(process, signal.SIGKILL)
            os.waitpid(process, 0)
    return False
