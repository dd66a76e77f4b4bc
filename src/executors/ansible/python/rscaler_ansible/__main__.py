"""Runs a playbook for a peer: one job, see `job`. With arguments, it installs what a project needs."""

import os
import sys
from importlib import import_module

# Python put this directory first on the path, where its modules would hide others that have the same names.
sys.path[0] = os.path.dirname(sys.path[0])

MODULES = {"plan": "requirements", "install": "requirements", "missing": "bundle", "extract": "bundle"}

import_module(f"rscaler_ansible.{MODULES[sys.argv[1]] if sys.argv[1:] else 'job'}").run()
