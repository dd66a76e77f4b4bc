"""Lists the tasks of a fabfile, named as by `fab --list`, without running the file.

Imported files are read too if they are in the fabfile's directory. Tasks that the code generates are not found.
"""

import ast
import json
import os

from .namespace import FUNCTION, Collection, Module, collect_3, dashed, task_options
from .source import Reader
from .syntax import explain


def print_tasks(path):
    """Prints `{"fabric": 1, "tasks": [{"name", "aliases", "doc", "arguments": [{"name", "default"}]}]}`, or what is wrong."""
    reader = Reader(os.path.dirname(path))
    if os.path.isdir(path) and not os.path.isfile(f"{path}/__init__.py"):
        return print(json.dumps({"error": f"`{os.path.basename(path)}` is a directory without `__init__.py`", "line": None}))
    try:
        module = reader.read(f"{path}/__init__.py" if os.path.isdir(path) else path)
    except (SyntaxError, ValueError) as error:
        result = explain(error, path)
    except (MemoryError, RecursionError):
        result = {"error": "it is too long or too deeply nested to be parsed", "line": None}
    else:
        # Imported files matter only if the fabfile itself doesn't say.
        fabrics = reader.fabrics[0] or set().union(*reader.fabrics)
        if len(fabrics) == 1:
            (fabric,) = fabrics
            collection = collect_1(module) if fabric == 1 else collect_3(module)
            result = {"fabric": fabric, "tasks": list(list_tasks(collection, fabric))}
        elif fabrics:
            result = {"error": "it uses both Fabric 1 and Fabric 2 or 3", "line": None}
        else:
            result = {"error": "it imports neither `fabric.api` (Fabric 1) nor `fabric` (Fabric 2 and 3)", "line": None}
    print(json.dumps(result))


def collect_1(module):
    """The tasks of a Fabric 1 file: the marked ones, with those of imported modules, or else all public functions."""
    collection = collect_marked(module, set())
    if not (collection.tasks or collection.collections):
        functions = {name: value for name, value in module.names.items() if isinstance(value, FUNCTION) and name[0] != "_"}
        collection.tasks = {name: (function, []) for name, function in functions.items()}
    return collection


def collect_marked(module, seen):
    collection = Collection()
    seen.add(module)
    for name, value in module.names.items():
        options = task_options(value) if isinstance(value, FUNCTION) else None
        if options is not None:
            name = options.get("name") or value.name
            alias = [options["alias"]] if options.get("alias") else []
            collection.tasks[name] = value, options.get("aliases") or alias
            if options.get("default"):
                collection.default = name
        elif isinstance(value, Module) and value not in seen:
            inner = collect_marked(value, seen)
            if inner.tasks or inner.collections:
                collection.collections[name] = inner
    return collection


def list_tasks(collection, fabric, prefix=""):
    for name, (function, aliases) in sorted(collection.tasks.items()):
        task = {"name": prefix + name, "doc": ast.get_docstring(function), "arguments": list_arguments(function, fabric)}
        task["aliases"] = [prefix + alias for alias in aliases]
        if prefix and name == collection.default:
            task["aliases"].append(prefix[:-1])
        yield task
    for name, inner in sorted(collection.collections.items()):
        yield from list_tasks(inner, fabric, f"{prefix}{name}.")


def list_arguments(function, fabric):
    """The arguments that a task takes on the command line. `default` is missing if the task needs a value."""
    signature = function.args
    positional = signature.posonlyargs + signature.args
    required = [None] * (len(positional) - len(signature.defaults))
    defaults = zip(positional + signature.kwonlyargs, required + signature.defaults + signature.kw_defaults)
    arguments = []
    # The first argument of a Fabric 3 task is the connection.
    for parameter, default in list(defaults)[0 if fabric == 1 else 1 :]:
        argument = {"name": parameter.arg if fabric == 1 else dashed(parameter.arg.strip("_"))}
        if default:
            value = default.value if isinstance(default, ast.Constant) else ast.unparse(default)
            argument["default"] = value if value is None else str(value)
        arguments.append(argument)
    return arguments
