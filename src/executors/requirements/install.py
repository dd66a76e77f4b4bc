"""Makes the working directory an environment with the packages that a project asks for, on top of those of this interpreter.

The variables REQUIREMENTS and CONSTRAINTS have the lines for pip, and OWN the packages that have to stay those of this
interpreter. If a line names a path, PROJECT is the project, and START the directory in it that paths are relative to.
"""

import glob
import importlib.metadata
import importlib.util
import os
import shutil
import site
import subprocess
import sys
import venv
from pathlib import Path


def main() -> int:
    target, home = Path.cwd(), Path.home()
    venv.create(target, symlinks=True, with_pip=importlib.util.find_spec("pip") is None)
    [packages, *_] = sorted(target.glob("lib/*/site-packages"))
    below = "".join(f"; site.addsitedir({path!r})" for path in site.getsitepackages())
    (packages / "rscaler.pth").write_text(f"import site{below}\n")

    constraints = os.environ["CONSTRAINTS"]
    for own in importlib.metadata.distributions(name="ansible-core"):
        # The collections of the package `ansible` have to fit it.
        constraints += f"\nansible-core=={own.version}"
    (home / "requirements.txt").write_text(os.environ["REQUIREMENTS"])
    (home / "constraints.txt").write_text(constraints)
    start = home
    if "PROJECT" in os.environ:
        # Building a package writes into its directory.
        shutil.copytree(os.environ["PROJECT"], home / "project", symlinks=True)
        start = home / "project" / os.environ["START"]

    pip = [str(target / "bin/python"), "-m", "pip", "--quiet", "--no-input", "--disable-pip-version-check", "--no-cache-dir"]
    install = ["install", "--requirement", str(home / "requirements.txt"), "--constraint", str(home / "constraints.txt")]
    code = subprocess.call(pip + install, cwd=start)
    # A package may have brought another version of the tool along.
    installed = {os.path.basename(path).split("-")[0].lower() for path in glob.glob(f"{packages}/*.dist-info")}
    below_names = {(package.name or "").lower().replace("-", "_") for package in importlib.metadata.distributions()}
    is_for_fabric = bool(below_names & {"fabric", "fab_classic"})
    own_names = {name.replace("-", "_") for name in os.environ["OWN"].split()}
    foreign = sorted(name for name in installed & own_names if name in below_names or (is_for_fabric and name.startswith("fab")))
    if code == 0 and foreign:
        code = subprocess.call([*pip, "uninstall", "--yes", *foreign])
    return code


sys.exit(main())
