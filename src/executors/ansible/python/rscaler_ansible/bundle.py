"""Provides the collections of the package `ansible`. Most people install that, so their projects use them without naming them.

    rscaler_ansible missing ROOT DIRECTORY PLAYBOOK [INSTALLED]    prints the collections that a project uses, but does not have
    rscaler_ansible extract COLLECTION...                          puts those that the package has into the working directory

All of its collections would take hundreds of megabytes on each peer.
"""

import importlib.util
import json
import os
import re
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml
from rscaler_gateway import Failure

from . import settings

# The version that belongs to the ansible-core of requirements-ansible.txt.
PACKAGE = "ansible==12.3.0 --hash=sha256:cd156f82fa87f7a899212b0efa9f7ca3a24d609212de9f78428a572eb01e5414"
LOADER = getattr(yaml, "CBaseLoader", yaml.BaseLoader)
TASK_LISTS = ("tasks", "handlers", "pre_tasks", "post_tasks", "block", "rescue", "always")
# A collection names its own dependencies, and the others are not run by a playbook.
SKIPPED = ("ansible_collections", "molecule", "tests", "node_modules")
EXPRESSION = re.compile(r"\{[{%].*?[}%]\}", re.DOTALL)
PLUGINS = {"filter": re.compile(r"\|\s*([\w.]+)"), "lookup": re.compile(r"\b(?:lookup|query|q)\(\s*['\"]([\w.]+)")}
FILE_BYTES_MAX = 1 << 20


def run() -> None:
    if sys.argv[1] == "extract":
        return extract(sys.argv[2:])
    root, directory, playbook, *installed = map(Path, sys.argv[2:])
    os.chdir(directory)
    try:
        configured = settings.read_config().get("defaults", "collections_path", fallback="").split(os.pathsep)
    except Failure as error:
        sys.exit(error.message)
    places = [Path(place) for place in [*configured, *sys.path] if place]
    places += [folder / "collections" for folder in (playbook.parent, *installed)]
    places = [place if place.name == "ansible_collections" else place / "ansible_collections" for place in places]
    used = collections_of({plugin for folder in (root, *installed) for plugin in plugins_below(folder)})
    print(*sorted(name for name in used if not any(place.joinpath(*name.split(".")).is_dir() for place in places)))


def plugins_below(root: Path) -> Iterator[tuple[str, str]]:
    """The type and the name of what may be a plugin. For modules, these are all keys of tasks."""
    for parent, folders, names in os.walk(root):
        folders[:] = [folder for folder in folders if folder not in SKIPPED and not folder.startswith(".")]
        for path in (Path(parent, name) for name in names if name.endswith((".yml", ".yaml", ".j2"))):
            with suppress(OSError, yaml.YAMLError, RecursionError):
                text = path.read_text(errors="replace") if path.stat().st_size <= FILE_BYTES_MAX else ""
                expressions = " ".join(EXPRESSION.findall(text))
                for kind, pattern in PLUGINS.items():
                    yield from ((kind, name) for name in pattern.findall(expressions))
                if path.suffix != ".j2":
                    yield from in_tasks(yaml.load(text, LOADER))


def in_tasks(entries: Any) -> Iterator[tuple[str, str]]:
    for entry in entries if isinstance(entries, list) else []:
        for key, value in entry.items() if isinstance(entry, dict) else []:
            if key in TASK_LISTS:
                yield from in_tasks(value)
            elif key == "collections" and isinstance(value, list):
                yield from (("modules", f"{name}.any") for name in value)
            elif key in ("action", "local_action"):
                module = value.get("module", "") if isinstance(value, dict) else value
                yield "modules", str(module).partition(" ")[0]
            else:
                yield ("lookup", key.removeprefix("with_")) if key.startswith("with_") else ("modules", key)


def collections_of(plugins: set[tuple[str, str]]) -> set[str]:
    """Ansible knows to which collection each of its former plugins has moved."""
    ansible = importlib.util.find_spec("ansible")
    file = Path(ansible and ansible.origin or "").with_name("config") / "ansible_builtin_runtime.yml"
    moved = yaml.load(file.read_bytes(), LOADER)["plugin_routing"]
    names = (moved[kind].get(name.removeprefix("ansible.builtin."), {}).get("redirect", name) for kind, name in plugins)
    found = {match[1] for name in names if (match := re.fullmatch(r"([a-z]\w*\.[a-z]\w*)\.[\w.]+", name))}
    return found - {"ansible.builtin", "ansible.legacy"}


def extract(wanted: list[str]) -> None:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "requirements.txt").write_text(PACKAGE)
        pip = [sys.executable, "-m", "pip", "download", "--quiet", "--no-input", "--disable-pip-version-check", "--no-cache-dir"]
        options = ["--no-deps", "--require-hashes", "--only-binary", ":all:", "--requirement", "requirements.txt"]
        if code := subprocess.call(pip + options, cwd=folder):
            sys.exit(code)
        with zipfile.ZipFile(next(Path(folder).glob("*.whl"))) as wheel:
            paths = set(wheel.namelist())
            # The list grows by the dependencies.
            for name in wanted:
                prefix = f"ansible_collections/{name.replace('.', '/')}/"
                if f"{prefix}MANIFEST.json" in paths:
                    unused = (f"{prefix}tests/", f"{prefix}docs/")
                    wheel.extractall(".", [path for path in paths if path.startswith(prefix) and not path.startswith(unused)])
                    needed = json.loads(wheel.read(f"{prefix}MANIFEST.json"))["collection_info"]["dependencies"]
                    wanted.extend(other for other in needed if other not in wanted)
