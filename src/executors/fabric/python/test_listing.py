"""Run with `python3 -m unittest` in this directory."""

import contextlib
import io
import json
import os
import tempfile
import unittest

from rscaler_fabric.listing import print_tasks

FABFILES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../../../tests/fixtures/fabfiles")


def read(file):
    output = io.StringIO()
    with contextlib.redirect_stdout(output):
        print_tasks(os.path.join(FABFILES, file))
    return json.loads(output.getvalue())


def read_text(text):
    with tempfile.NamedTemporaryFile("w", suffix=".py") as file:
        file.write(text)
        file.flush()
        return read(file.name)


class Listing(unittest.TestCase):
    def test_fabric_1_has_all_public_functions(self):
        found = read("tomcat/deploy.py")
        tasks = {task["name"]: task for task in found["tasks"]}
        self.assertEqual(found["fabric"], 1)
        self.assertEqual(tasks["deploywar"]["doc"], "Copies a war file and restarts Tomcat.")
        self.assertEqual(tasks["deploywar"]["arguments"], [{"name": "version", "default": "1.0"}])
        self.assertEqual(tasks["check_version"]["arguments"], [{"name": "version"}])
        self.assertNotIn("_war", tasks)

    def test_fabric_1_has_only_marked_functions_if_there_are_some(self):
        found = read_text("from fabric.api import task\n@task(alias='a')\ndef one_two(): pass\ndef other(): pass\n")
        self.assertEqual([(task["name"], task["aliases"]) for task in found["tasks"]], [("one_two", ["a"])])

    def test_fabric_3_has_the_names_of_its_collection(self):
        found = read("site/fabfile.py")
        self.assertEqual(found["fabric"], 3)
        self.assertEqual(
            {task["name"]: task["aliases"] for task in found["tasks"]},
            {
                "ask": [],
                "broken": [],
                "broken-group": [],
                "build": [],
                "deploy": ["ship"],
                "everywhere": [],
                "tell": [],
                "database.dump-all": [],
                "database.migrate": ["database"],
            },
        )

    def test_python_2_is_named_with_its_line(self):
        self.assertEqual(read("python2.py"), {"error": "Python 2 syntax: `print` without parentheses", "line": 5})
        for line, found in {
            "try: pass\nexcept (OSError, IOError), e: pass": "except",
            "raise ValueError, 'x'": "raise",
            "chmod(0755)": "octal",
            "1 <> 2": "<>",
            "if 1: print 'x'": "print",
            "exec 'x'": "exec",
            "x = `1`": "repr",
            "x = 10L": "10L",
        }.items():
            with self.subTest(line):
                error = read_text(line)["error"]
                self.assertIn("Python 2", error)
                self.assertIn(found, error)

    def test_other_mistakes_are_as_python_says(self):
        self.assertEqual(read_text("x = 1\ny = = 2"), {"error": "invalid syntax", "line": 2})
        self.assertIn("neither", read_text("import os")["error"])
        self.assertIn("both", read_text("import fabric.api\nfrom fabric import Connection")["error"])
        self.assertIn("nested", read_text("x = " + "-" * 50000 + "1")["error"])

    def test_a_file_for_either_fabric_is_for_the_one_that_it_tries_first(self):
        first, second = "from fabric.api import run", "from fabric import Connection"
        for text, fabric in {
            f"try:\n    {first}\nexcept ImportError:\n    {second}": 1,
            f"try:\n    {second}\nexcept ImportError:\n    {first}": 3,
            "from fabric2 import task": 3,
            "from fabric.tasks import execute": 1,
            f"{first}\ntry:\n    {second}\nexcept ImportError:\n    Connection = None": 1,
            f"try:\n    import json\nexcept ImportError:\n    {first}": 1,
        }.items():
            with self.subTest(text):
                self.assertEqual(read_text(text)["fabric"], fabric)

    def test_imported_files_say_which_fabric_only_if_the_fabfile_does_not(self):
        with tempfile.TemporaryDirectory() as directory:
            files = {"old": "import fabric.api", "new": "import invoke", "own": "import old, fabric.api, new", "silent": "import new"}
            for name, text in files.items():
                with open(f"{directory}/{name}.py", "w") as file:
                    file.write(text)
            self.assertEqual(read(f"{directory}/own.py")["fabric"], 1)
            self.assertEqual(read(f"{directory}/silent.py")["fabric"], 3)
