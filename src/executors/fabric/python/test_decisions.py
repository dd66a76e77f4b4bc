"""Run with `python3 -m unittest` in this directory."""

import sys
import types
import unittest

from rscaler_fabric.traits import Traits
from rscaler_fabric.typist import is_question


def traits_of(body, helper="pass"):
    module = sys.modules["fabfile"] = types.ModuleType("fabfile")
    module.__file__ = "/project/fabfile.py"
    exec(f"def helper():\n    {helper}\ndef task():\n    {body}", vars(module))  # noqa: S102
    return Traits(module.task)


class Decisions(unittest.TestCase):
    def test_a_task_chooses_hosts_if_it_changes_them_and_not_if_it_reads_them(self):
        for body, chooses in {
            "env.hosts = ['a']": True,
            "env.hosts += ['a']": True,
            "env.roles.append('a')": True,
            "env['host_string'] = 'a'": True,
            "env[key] = value": True,
            "env.update(stage)": True,
            "env.stage = 'a'": False,
            "print(env.hosts[0])": False,
        }.items():
            with self.subTest(body):
                self.assertEqual(traits_of(body).chooses_hosts, chooses)
                self.assertEqual(traits_of("helper()", helper=body).chooses_hosts, chooses)

    def test_a_task_needs_a_host_for_commands_and_for_its_name(self):
        for body, needs in {
            "sudo('true')": True,
            "local(f'ssh {env.host} true')": True,
            "env.host = 'a'; env.hosts = [env.host]": False,
            "local('true')": False,
        }.items():
            with self.subTest(body):
                self.assertEqual(traits_of(body).needs_host, needs)

    def test_only_the_tmp_of_the_peer_is_shared(self):
        for body, shares in {
            "local('tar czf /tmp/app.tgz .')": True,
            "path = '/tmp/app'; open(path, 'w')": True,
            "subprocess.run(['touch', '/tmp/app'])": True,
            "local('make'); put('app', '/tmp/app'); c.run('/tmp/app')": False,
        }.items():
            with self.subTest(body):
                self.assertEqual(traits_of(body).shares_files, shares)

    def test_a_task_keeps_state_if_it_assigns_to_a_global_variable(self):
        self.assertTrue(traits_of("helper()", helper="global built; built = True").keeps_state)
        self.assertFalse(traits_of("built = True").keeps_state)

    def test_a_pool_size_that_a_task_sets_may_be_as_small_as_one(self) -> None:
        for body, size in {"env.pool_size = n": 1, "settings(pool_size=n)": 1, "render(pool_size=5)": 0}.items():
            with self.subTest(body):
                self.assertEqual(traits_of(body).pool_size, size)

    def test_questions_are_told_from_other_output(self):
        for output in "Go on? ", "ok\r\nName: ", "Continue [Y/n] ", "Sure? (y/n)\r\n", "mysql> ", "Press Enter to go on", "(END)":
            self.assertTrue(is_question(output), output)
        for output in "", "Files:\r\n", "Building...", "####", "\r50% [Waiting for headers] ", "[====>", "datacenter a":
            self.assertFalse(is_question(output), output)
