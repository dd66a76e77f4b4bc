"""Reads Python files without running them."""

import ast
import os

from .namespace import FUNCTION, Module, evaluate

# Names in the package `fabric` that only one of the two has.
FABRIC_1 = "api colors context_managers contrib decorators io network operations state utils".split()
FABRIC_1_NAMES = ["fabric.tasks.execute", "fabric.tasks.WrappedCallableTask", "fabric.exceptions.NetworkError"]
FABRIC_3 = """Config Connection Executor Group GroupResult Result SerialGroup Task ThreadingGroup config connection executor group
runners task transfer""".split()


class Reader:
    """Reads a fabfile and the files in its directory that it imports."""

    def __init__(self, root):
        # The directory in which Python finds the fabfile, and other absolute imports.
        self.root = root
        # Which Fabric each file is for: see `find_fabrics`. The fabfile comes first.
        self.fabrics = []
        self.modules = {}

    def read(self, path):
        if path not in self.modules:
            module = self.modules[path] = Module(path)
            with open(path, "rb") as file:
                tree = ast.parse(file.read(), path)
            self.fabrics.append(find_fabrics(tree))
            for statement in list_statements(tree):
                self.define(statement, module.names, os.path.dirname(path))
        return self.modules[path]

    def define(self, statement, names, directory):
        """Adds the names that a statement defines."""
        if isinstance(statement, FUNCTION):
            names[statement.name] = statement
        elif isinstance(statement, ast.Import):
            for module in statement.names:
                name = module.asname or module.name.partition(".")[0]
                names[name] = self.find(directory, module.name if module.asname else name)
        elif isinstance(statement, ast.ImportFrom):
            self.define_members(statement, names, directory)
        elif isinstance(statement, ast.Assign) and isinstance(statement.targets[0], ast.Name):
            names[statement.targets[0].id] = evaluate(statement.value, names)
        elif isinstance(statement, ast.Expr):
            evaluate(statement.value, names)

    def define_members(self, statement, names, directory):
        """Adds the names of `from module import name`."""
        for _ in range(statement.level - 1):
            directory = os.path.dirname(directory)
        module = self.find(directory, statement.module or "")
        members = module.names if module else {}
        for member in statement.names:
            if member.name == "*":
                names.update((name, value) for name, value in members.items() if name[0] != "_")
            else:
                path = f"{statement.module or ''}.{member.name}"
                names[member.asname or member.name] = members.get(member.name) or self.find(directory, path)

    def find(self, directory, name):
        for start in directory, self.root:
            path = os.path.join(start, *filter(None, name.split(".")))
            for file in f"{path}.py", f"{path}/__init__.py":
                if os.path.isfile(file):
                    return self.read(file)


def find_fabrics(tree):
    """Which Fabric a file is for: 1, 3 for Fabric 2 and 3, or both. A file that tries one and then the other is for the first."""
    tried = {node for attempt in ast.walk(tree) if isinstance(attempt, ast.Try) for node in ast.walk(attempt)}
    uses = list(find_uses(tree))
    certain = {fabric for node, fabric in uses if node not in tried}
    return certain or {fabric for _, fabric in sorted(uses, key=lambda use: use[0].lineno)[:1]}


def find_uses(tree):
    """The places that use one of the two Fabrics."""
    for node in ast.walk(tree):
        used = []
        if isinstance(node, ast.Import):
            used = [module.name for module in node.names]
        elif isinstance(node, ast.ImportFrom) and not node.level:
            used = [f"{node.module}.{member.name}" for member in node.names]
        elif isinstance(node, ast.Attribute) and isinstance(node.value, ast.Name):
            used = [f"{node.value.id}.{node.attr}"]
        for name in used:
            package, member = f"{name}.".split(".")[:2]
            if package == "fabric" and (member in FABRIC_1 or name in FABRIC_1_NAMES):
                yield node, 1
            elif package in ("invoke", "fabric2") or name == "fabric.*" or package == "fabric" and member in FABRIC_3:
                yield node, 3


def list_statements(node):
    """The statements of a module, with those in `if`, `try` and `with`."""
    for child in ast.iter_child_nodes(node):
        if isinstance(child, (ast.stmt, ast.excepthandler)):
            yield child
            if not isinstance(child, (*FUNCTION, ast.ClassDef)):
                yield from list_statements(child)
