"""Puts the content of archives where Ansible finds it. They lie in the working directory."""

import filecmp
import json
import os
import re
import shutil
import sys
import tarfile
import tempfile
from contextlib import suppress
from pathlib import Path

from rscaler_gateway import Failure

# What only the top of a playbook's tree has.
TOP = ("ansible.cfg", "group_vars", "host_vars", "roles")
# Folders in which Ansible looks by itself.
KNOWN = ("ansible_collections", "collections", "files", "group_vars", "host_vars", "roles", "tasks", "templates", "vars")


def lay_out(playbook, archives, is_inline):
    """Unpacks the archives. No file that is there already is replaced. Returns the playbook's path."""
    if not archives:
        return playbook
    with tempfile.TemporaryDirectory(dir=os.path.expanduser("~")) as staging:
        # Of two archives with the same file, the later one counts.
        folders = {archive: unpack(archive, Path(staging, archive)) for archive in reversed(archives)}
        if is_inline and any(any(folder.rglob(os.path.basename(playbook))) for folder in folders.values()):
            # It has no name of its own, and may even import that file.
            playbook = shutil.move(playbook, os.path.join(os.path.dirname(playbook), "playbook-of-action.yml"))
        text = Path(playbook).read_text(errors="replace") if os.path.isfile(playbook) else ""
        roles = None
        for archive, folder in folders.items():
            if (folder / "MANIFEST.json").is_file():
                about = json.loads((folder / "MANIFEST.json").read_text())["collection_info"]
                merge(folder, Path("collections", "ansible_collections", about["namespace"], about["name"]), archive)
            elif (folder / "tasks").is_dir():
                roles = used_roles([Path(), *folders.values()]) if roles is None else roles
                place_tasks(folder, archive, roles)
            else:
                place_tree(folder, archive, text)
    return playbook


def unpack(archive, folder):
    try:
        with tarfile.open(archive) as content:
            folder.mkdir()
            content.extractall(folder)
        # Folders may have been packed without the right to change them.
        folder.chmod(0o755)
        for parent, names, _ in os.walk(folder):
            for inner in (Path(parent, name) for name in names):
                if not inner.is_symlink():
                    inner.chmod(inner.stat().st_mode | 0o700)
    except (tarfile.TarError, OSError, EOFError) as error:
        raise Failure(f"{archive} can't be unpacked: {error}")
    return folder


def place_tasks(folder, archive, used):
    """A role has a folder `tasks`, and so have many playbooks. It is only a role if something uses a role of the archive's name."""
    names = dict.fromkeys([re.sub(r"\.(tar\.gz|tgz|tar)$", "", archive), archive.partition(".")[0]])
    is_used = used.intersection(names)
    # The name of a role may be in a variable, so the role is there in any case.
    for name in is_used or names:
        if not os.path.lexists(Path("roles", name)):
            shutil.copytree(folder, Path("roles", name), symlinks=True)
    if not is_used and not any(folder.glob("meta/main.y*ml")):
        merge(folder, Path(), archive)


def place_tree(folder, archive, playbook_text):
    """`tar c project` and the archives of Git hosts have everything in one folder, which the playbook does not know."""
    inner, *others = [*folder.iterdir()] or [folder]
    is_wrapped = not others and inner.name not in KNOWN and any((inner / name).exists() for name in TOP)
    if is_wrapped and not (inner / "tasks/main.yml").exists() and f"{inner.name}/" not in playbook_text:
        merge(inner, Path(), archive)
        with suppress(FileExistsError):
            os.symlink(".", inner.name)
    else:
        merge(folder, Path(), archive)


def merge(source, target, archive):
    if not os.path.lexists(target):
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.move(source, target)
    elif source.is_dir() and not source.is_symlink() and target.is_dir():
        for inner in list(source.iterdir()):
            merge(inner, target / inner.name, archive)
    elif not (source.is_file() and target.is_file() and filecmp.cmp(source, target, shallow=False)):
        print(f"[WARNING]: {target} of {archive} is not used: the action has another file of that name", file=sys.stderr)


def used_roles(folders):
    """The names of the roles that the YAML files in these folders use."""
    import yaml

    found = set()

    def look(node, key=""):
        if isinstance(node, yaml.MappingNode):
            for inner_key, value in node.value:
                look(value, key if inner_key.value == "name" else str(inner_key.value).rpartition(".")[2])
        elif isinstance(node, yaml.SequenceNode):
            for value in node.value:
                look(value, key)
        elif node and key in ("dependencies", "import_role", "include_role", "role", "roles"):
            found.update(re.findall(r"[\w.-]+", node.value))

    for path in (path for folder in folders for path in folder.rglob("*.y*ml")):
        with suppress(OSError, yaml.YAMLError, RecursionError):
            look(yaml.compose(path.read_bytes(), getattr(yaml, "CBaseLoader", yaml.BaseLoader)))
    return found
