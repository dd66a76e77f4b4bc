"""Reports what each task did on each host: as data to the peer, and the failures at the end of the output."""

import os
import time
from collections import defaultdict
from contextlib import suppress

from ansible._internal._datatag._tags import Origin
from ansible.errors import AnsibleError
from ansible.executor.task_queue_manager import TaskQueueManager
from ansible.plugins.callback import CallbackBase
from ansible.plugins.loader import callback_loader
from ansible.utils.display import Display

from .outcome import Outcome

LOAD_CALLBACKS = TaskQueueManager.load_callbacks
SHOW_ERROR = Display.error
# In characters. A line on the control connection has at most 64 KiB, and JSON may need six bytes for a character.
NAME_MAX = 200
MESSAGE_MAX = 2000
DIFF_MAX = 7000


class Report(CallbackBase):
    def __init__(self, send):
        super().__init__()
        self.send = send
        self.inventory = None
        self.started = {}
        # By host. A failure may be rescued later.
        self.failures = defaultdict(list)
        self.hosts = set()
        self.patterns = []
        self.plays_with_hosts = 0
        # What Ansible has printed as errors.
        self.errors = []
        self.failed_hosts = []

    def join(self, nodes):
        """Makes Ansible call this before the plugin that prints its usual output."""

        def load_callbacks(manager):
            if manager._callback_plugins:
                return
            # Many projects name one that came with older versions of Ansible. It only changes the look of the output.
            if not is_installed(manager._stdout_callback_name):
                self._display.warning(f"`stdout_callback = {manager._stdout_callback_name}` is not installed: the default is used")
                manager._stdout_callback_name = "default"
            LOAD_CALLBACKS(manager)
            self.inventory = manager._inventory
            for plugin in Outcome(manager, nodes, self.send), self:
                plugin._init_callback_methods()
                manager._callback_plugins.insert(0, plugin)

        def show_error(display, error, *arguments, **options):
            self.errors.append(error)
            SHOW_ERROR(display, error, *arguments, **options)

        TaskQueueManager.load_callbacks = load_callbacks
        Display.error = show_error

    def v2_playbook_on_play_start(self, play):
        self.patterns.append(", ".join(play.hosts))
        # Those in other batches of the job count, too.
        self.plays_with_hosts += bool(self.inventory.get_hosts(play.hosts, ignore_restrictions=True))

    def v2_runner_on_start(self, host, task):
        self.started[host.name, task._uuid] = time.monotonic()

    def v2_runner_on_ok(self, result):
        self.add(result, "changed" if result.is_changed() else "ok")

    def v2_runner_on_skipped(self, result):
        self.add(result, "skipped")

    def v2_runner_on_failed(self, result, ignore_errors=False):
        self.add(result, "failed", ignored=ignore_errors)

    def v2_runner_on_unreachable(self, result):
        self.add(result, "unreachable", ignored=bool(result.task.ignore_unreachable))

    def add(self, result, state, ignored=False):
        host, task = result.host.name, result.task
        self.hosts.add(host)
        role = task._role.get_name() if task._role else None
        entry = {"host": host, "task": shorten(result.task_name, NAME_MAX), "role": role, "state": state}
        if state in ("failed", "unreachable"):
            entry["message"] = shorten(explain(result.result), MESSAGE_MAX)
            if ignored:
                entry["ignored"] = True
            else:
                self.failures[host].append(entry)
        diff = "".join(self._get_diff(one["diff"]) for one in [result.result, *items(result.result)] if one.get("diff"))
        if diff:
            entry["diff"] = shorten(diff, DIFF_MAX)
        started = self.started.pop((host, task._uuid), None)
        entry["seconds"] = round(time.monotonic() - started, 3) if started else None
        self.send({"result": entry})

    def v2_playbook_on_stats(self, stats):
        for host in sorted(self.failures):
            # A host ends with its failure, so those that were rescued came before.
            count = stats.failures.get(host, 0) + stats.dark.get(host, 0)
            self.failed_hosts += self.failures[host][-count:] if count else []
        if self.failed_hosts:
            self._display.banner("FAILED")
            for entry in self.failed_hosts:
                self._display.display(f"{entry['host']}: {entry['task']}: {entry['message']}")

    def explain(self):
        """Why the playbook did not succeed, in one line."""
        if self.errors and not self.failed_hosts:
            return describe(self.errors[-1])
        if not self.plays_with_hosts:
            return f"no host of this step matches the playbook's `hosts: {'`, `'.join(self.patterns)}`"
        if not self.failed_hosts:
            return "the playbook failed"
        first = self.failed_hosts[0]
        names = {entry["host"] for entry in self.failed_hosts}
        return f"{len(names)} of {len(self.hosts)} hosts failed. {first['host']}: {first['task']}: {first['message']}"


def is_installed(callback):
    with suppress(AnsibleError):
        return callback_loader.get(callback, class_only=True) is not None


def describe(error):
    """An error of Ansible in one line, with its place."""
    text = str(error).partition("\n")[0]
    origin = Origin.get_tag(getattr(error, "obj", None)) or getattr(error, "obj", None)
    if isinstance(origin, Origin) and origin.path:
        text = f"{os.path.relpath(origin.path)}{f':{origin.line_num}' if origin.line_num else ''}: {text}"
    if "resolve module/action" in text:
        text += " A project names its collections in requirements.yml."
    return text


def explain(result):
    """What went wrong, without the data around it."""
    if "censored" in result:
        return result["censored"]
    failed = [item for item in items(result) if item.get("failed") or item.get("unreachable")]
    if failed:
        return "; ".join(f"{item.get('item')}: {explain(item)}" for item in failed)
    message = str(result.get("msg") or "it failed")
    if result.get("rc"):
        said = str(result.get("stderr") or result.get("module_stderr") or result.get("stdout") or "").strip()
        message = f"exit code {result['rc']}{': ' if said else ''}{said}"
    return message.strip().removeprefix("Task failed: ").removeprefix("Module failed: ")


def items(result):
    """The results of a loop."""
    return [item for item in result.get("results") or [] if isinstance(item, dict)]


def shorten(text, characters):
    return text if len(text) <= characters else text[:characters] + " ..."
