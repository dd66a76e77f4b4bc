"""Installs the roles and collections that the `requirements.yml` files of a project name.

    rscaler_ansible plan DIRECTORY PLAYBOOK       prints the hash of a plan, which has all that is to be installed
    rscaler_ansible install DIRECTORY PLAYBOOK    installs that into the working directory

Other projects with the same hash use the result. So `ansible-galaxy` gets the plan, and not the project's settings and plugins.
"""

import configparser
import hashlib
import json
import os
import re
import shutil
import sys
import tempfile
import warnings
from contextlib import suppress
from pathlib import Path
from typing import Any

import yaml
from rscaler_gateway import Failure

from . import settings

# Beside `ansible.cfg` or beside the playbook. These are the places that AWX knows, too.
FILES = [f"{folder}requirements.{ending}" for folder in ("", "roles/", "collections/") for ending in ("yml", "yaml")]
INCLUDES_MAX = 10


def run() -> None:
    command, directory, playbook = sys.argv[1:]
    target, plan = Path.cwd(), Path(tempfile.mkdtemp())
    os.chdir(directory)
    try:
        digest = Plan(Path(playbook).parent, plan).write()
    except Failure as error:
        sys.exit(error.message)
    if command == "plan":
        print(digest)
    else:
        install(plan, target)


class Plan:
    def __init__(self, playbook_directory: Path, target: Path) -> None:
        self.target = target
        self.config = settings.read_config()
        self.bases = list(dict.fromkeys([Path.cwd(), playbook_directory]))
        self.role_folders = [playbook_directory / "roles", *self.configured("roles_path")]
        self.collection_folders = [playbook_directory / "collections", *self.configured("collections_path")]
        self.wanted: dict[str, list[Any]] = {"roles": [], "collections": []}

    def configured(self, setting: str) -> list[Path]:
        return [Path(path) for path in self.config.get("defaults", setting, fallback="").split(os.pathsep) if path]

    def write(self) -> str:
        """Returns its hash, or an empty text if the project has all that it requires."""
        for file in (base / name for base in self.bases for name in FILES):
            if file.is_file():
                self.read(file)
        if not any(self.wanted.values()):
            return ""
        (self.target / "requirements.yml").write_text(json.dumps(self.wanted))
        galaxy = configparser.ConfigParser(interpolation=None)
        galaxy.read_dict({name: section for name, section in self.config.items() if name.startswith("galaxy")})
        with open(self.target / "ansible.cfg", "w") as config:
            galaxy.write(config)
        digest = hashlib.sha256()
        for path in sorted(self.target.rglob("*")):
            content = hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else None
            digest.update(json.dumps([str(path.relative_to(self.target)), path.stat().st_mode & 0o100, content]).encode())
        return digest.hexdigest()

    def read(self, file: Path, depth: int = 0) -> None:
        name = os.path.relpath(file)
        try:
            # A version such as 1.10 is no number.
            content = yaml.load(file.read_bytes(), yaml.BaseLoader) or []
        except (OSError, yaml.YAMLError) as error:
            raise Failure(f"{name} can't be read: {error}") from error
        lists = {"roles": content} if isinstance(content, list) else content
        if not isinstance(lists, dict) or not lists.keys() <= self.wanted.keys():
            raise Failure(f"{name} must be a list of roles, or have only the keys `roles` and `collections`")
        for kind, entries in lists.items():
            for entry in [] if entries in ("", "~", "null") else entries:
                if not isinstance(entry, str | dict) or isinstance(entries, str | dict):
                    raise Failure(f"{name}: `{kind}` must be a list of names, or of entries with a `name`")
                if isinstance(entry, dict) and "include" in entry:
                    if depth == INCLUDES_MAX:
                        raise Failure(f"{name} includes itself")
                    self.read(Path(entry["include"]), depth + 1)
                elif not self.is_in_project(kind, entry):
                    self.add(kind, entry)

    def is_in_project(self, kind: str, entry: Any) -> bool:
        """`ansible-galaxy` also leaves alone what is there."""
        if kind == "collections":
            name = str(entry.get("name", "") if isinstance(entry, dict) else entry)
            if not re.fullmatch(r"\w+\.\w+", name):
                return False
            inner = Path("ansible_collections", *name.split("."))
            return any(has_files(folder / inner) or has_files(folder.parent / inner) for folder in self.collection_folders)
        if isinstance(entry, str):
            entry = dict(zip(("src", "version", "name"), entry.split(","), strict=False))
        name = entry.get("name") or entry.get("role") or re.sub(r".*/|\.git$|\.tar\.gz$", "", str(entry.get("src", "")))
        return bool(name) and any(has_files(folder / str(name)) for folder in self.role_folders)

    def add(self, kind: str, entry: Any) -> None:
        if isinstance(entry, dict):
            entry = {key: self.take(value) if key in ("src", "name", "source") else value for key, value in entry.items()}
        else:
            entry = self.take(entry)
        if entry not in self.wanted[kind]:
            self.wanted[kind].append(entry)

    def take(self, source: Any) -> Any:
        """Copies a source that is a path in the project into the plan, and returns its new path."""
        if not isinstance(source, str) or os.path.isabs(source) or not ("/" in source or source.endswith(".tar.gz")):
            return source
        if not os.path.exists(source):
            return source
        copy = Path("sources", hashlib.sha256(source.encode()).hexdigest()[:16], Path(source).resolve().name)
        (self.target / copy.parent).mkdir(parents=True, exist_ok=True)
        if os.path.isdir(source):
            shutil.copytree(source, self.target / copy, dirs_exist_ok=True)
        else:
            shutil.copy(source, self.target / copy)
        return f"./{copy}"


def has_files(folder: Path) -> bool:
    return folder.is_dir() and any(folder.iterdir())


def install(plan: Path, target: Path) -> None:
    os.chdir(plan)
    settings.use_utf8()
    os.environ.update(
        settings.FIXED,
        ANSIBLE_CONFIG=str(plan / "ansible.cfg"),
        ANSIBLE_ROLES_PATH=str(target / "roles"),
        ANSIBLE_COLLECTIONS_PATH=str(target / "collections"),
        GIT_TERMINAL_PROMPT="0",
    )
    # The peer keeps the standard input open, and never writes to it.
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    warnings.simplefilter("ignore")
    from ansible.cli.galaxy import main

    main(["ansible-galaxy", "install", "--role-file", "requirements.yml"])


def link(installed: str, role_paths: list[str], collection_paths: list[str]) -> None:
    """Shows Ansible what was installed, also where `ansible-galaxy` would have put it: playbooks may name that path."""
    for kind, pattern, paths in [("roles", "*", role_paths), ("collections", "ansible_collections/*/*", collection_paths)]:
        source = Path(installed, kind)
        for found in source.glob(pattern) if paths else []:
            first = Path(paths[0])
            place = (first.parent if first.name == "ansible_collections" else first) / found.relative_to(source)
            # It is there already, or outside of the sandbox.
            with suppress(OSError):
                place.parent.mkdir(parents=True, exist_ok=True)
                place.symlink_to(found)
        paths.append(str(source))
