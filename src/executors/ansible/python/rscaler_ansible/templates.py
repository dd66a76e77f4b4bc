"""Finds mistakes in the templates of the tasks that Ansible has read. `--syntax-check` does not look at them."""

import dataclasses
import os
import sys
from collections.abc import Iterator, Mapping
from typing import Any

from ansible._internal._datatag._tags import Origin, TrustedAsTemplate
from ansible._internal._templating._jinja_bits import AnsibleEnvironment, TemplateOverrides
from ansible.errors import AnsibleError
from ansible.playbook.task import Task
from jinja2 import TemplateSyntaxError
from rscaler_gateway import Failure

CONDITIONS = ("when", "changed_when", "failed_when", "until")
TEMPLATE_MODULES = ("template", "ansible.builtin.template", "ansible.legacy.template")
# The arguments with which these modules change the syntax.
DELIMITERS = [field.name for field in dataclasses.fields(TemplateOverrides) if field.name.endswith("_string")]
# Ansible's exit code if it can't parse something.
SYNTAX_ERROR = 4

tasks: list[Any] = []


def watch() -> None:
    """Call this before Ansible reads the playbook."""
    load_data = Task.load_data

    def remember(task: Any, *arguments: Any, **options: Any) -> Any:
        tasks.append(task)
        return load_data(task, *arguments, **options)

    Task.load_data = remember


def check() -> None:
    """Prints all mistakes, and fails with the first."""
    mistakes = list(dict.fromkeys(mistake for task in tasks for mistake in (*in_task(task), *in_file_of(task))))
    for mistake in mistakes:
        print(mistake, file=sys.stderr)
    if mistakes:
        raise Failure(mistakes[0] + (f" (and {len(mistakes) - 1} more)" if mistakes[1:] else ""), SYNTAX_ERROR)
    print("The playbook and its templates have no syntax errors. No node was contacted.")


def in_task(task: Any) -> Iterator[str]:
    for key, value in task.get_ds().items():
        # A block has a task with its own content.
        for text in texts(value) if key not in ("block", "rescue", "always") else []:
            origin = Origin.get_tag(text)
            if TrustedAsTemplate.is_tagged_on(text) and origin and origin.path:
                is_expression = key in CONDITIONS and "{{" not in text and text.strip()
                if error := parse(f"{{{{ {text} }}}}" if is_expression else text, TemplateOverrides.DEFAULT):
                    yield f"{os.path.relpath(origin.path)}:{origin.line_num}: {error.message}"


def in_file_of(task: Any) -> Iterator[str]:
    source = task.args.get("src") if task.action in TEMPLATE_MODULES else None
    if not isinstance(source, str) or "{" in source:
        return
    # Ansible adds the role to the search path only when it compiles a play.
    folders = ([task._role._role_path] if task._role else []) + task.get_search_path()
    try:
        path = task.get_loader().path_dwim_relative_stack(folders, "templates", source)
        with open(path, encoding="utf-8", errors="replace") as file:
            text = file.read()
    except (AnsibleError, OSError):
        # An earlier task may make it.
        print(f"warning: {os.path.relpath(task.get_path())}: there is no template {source} yet", file=sys.stderr)
        return
    overrides = TemplateOverrides.from_kwargs({name: task.args[name] for name in DELIMITERS if name in task.args})
    if error := parse(text, overrides):
        yield f"{os.path.relpath(path)}:{error.lineno}: {error.message}"


def texts(value: object) -> Iterator[str]:
    if isinstance(value, str):
        yield value
    elif isinstance(value, Mapping | list):
        for inner in value.values() if isinstance(value, Mapping) else value:
            yield from texts(inner)


def parse(text: str, overrides: Any) -> Any:
    """Returns the mistake, if there is one."""
    try:
        text, overrides = overrides._extract_template_overrides(text)
        AnsibleEnvironment().overlay(**overrides.overlay_kwargs()).parse(text)
    except TemplateSyntaxError as error:
        return error
    except (ValueError, SyntaxError) as error:
        return TemplateSyntaxError(str(error), 1)
    return None
