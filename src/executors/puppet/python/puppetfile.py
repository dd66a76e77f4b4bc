"""Installs the modules of a Puppetfile as r10k does: exactly those that it lists, without their dependencies.

    puppetfile.py plan DIRECTORY    prints as JSON the modules that the project does not have itself
    puppetfile.py install PLAN      installs those of this JSON text into the working directory

A Puppetfile is a Ruby program. This reads the declarations of which nearly all consist, and refuses anything else.
"""

from __future__ import annotations

import hashlib
import io
import json
import os
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import urllib.parse
import urllib.request
from pathlib import Path, PurePosixPath

FORGE = "https://forgeapi.puppet.com"
# Old Puppetfiles name the Forge's web site, or its former domain.
FORGE_ALIASES = re.compile(r"(https?://)?forge(api)?\.puppet(labs)?\.com/?")
TOKEN = re.compile(
    r"""(?P<space>[ \t\r]+|\\\n|\#[^\n]*)|(?P<end>[\n;])|(?P<text>'[^'\\\n]*'|"(?:[^"\\\n\#]|\#(?![{$@]))*")"""
    r"""|(?P<key>\w+:(?!:))|(?P<symbol>:\w+)|(?P<word>\w+)|(?P<mark>=>|[,(){}])"""
)
REVISIONS = ("commit", "tag", "ref", "branch", "version")
OPTIONS = {*REVISIONS, "git", "source", "type", "default_branch", "install_path", "local", "exclude_spec"}
# In seconds.
TIMEOUT = 120
DOWNLOAD_BYTES_MAX = 64 << 20

Module = dict[str, str]


class Refusal(Exception):
    pass


def statements(text: str) -> list[tuple[int, list[str]]]:
    """The line and the words of each statement. Texts lose their quotes, and `git:` becomes `:git` and `=>`."""
    found: list[tuple[int, list[str]]] = []
    position, line, is_open, is_continued = 0, 1, False, False
    while position < len(text):
        token = TOKEN.match(text, position)
        if token is None:
            raise Refusal(f"Puppetfile:{line}: rscaler reads `mod`, `forge` and `moduledir` with plain values, but runs no Ruby")
        kind, word, position = token.lastgroup, token.group(), token.end()
        if kind == "end":
            is_open = is_open and is_continued
        elif kind != "space":
            if not is_open:
                found.append((line, []))
            is_open, is_continued = True, kind == "key" or word in (",", "=>", "(", "{")
            if kind == "word" and found[-1][1] and word not in ("true", "false"):
                raise Refusal(f"Puppetfile:{line}: `{word}` is Ruby, which rscaler does not run: write the value itself")
            if kind == "key":
                found[-1][1].extend([f":{word[:-1]}", "=>"])
            elif kind != "mark" or word == "=>":
                found[-1][1].append(word[1:-1] if kind == "text" else word)
        line += word.count("\n")
    return [(line, words) for line, words in found if words]


def read(text: str) -> list[Module]:
    forge, directory = FORGE, "modules"
    modules: list[Module] = []
    for line, words in statements(text):
        try:
            if words[0] == "forge" and len(words) == 2:
                forge = words[1] if "://" in words[1] else f"https://{words[1]}"
                forge = FORGE if FORGE_ALIASES.fullmatch(forge) else forge.rstrip("/")
            elif words[0] == "moduledir" and len(words) == 2:
                directory = words[1]
            elif words[0] == "mod" and len(words) > 1:
                modules.append(declared(words[1], words[2:], directory))
            else:
                raise Refusal(f"rscaler reads `mod`, `forge` and `moduledir`, but not `{words[0]}`")
        except Refusal as refusal:
            raise Refusal(f"Puppetfile:{line}: {refusal}") from None
    paths = [module["path"] for module in modules]
    for path in paths:
        if paths.count(path) > 1:
            raise Refusal(f"Puppetfile: {path} is declared twice")
    return [module if "git" in module else {**module, "forge": forge} for module in modules if "local" not in module]


def declared(title: str, words: list[str], directory: str) -> Module:
    named = re.fullmatch(r"(?:(\w+)[-/])?(\w+)", title)
    if not named:
        raise Refusal(f"`{title}` is not the name of a module")
    if len(words) == 1:
        words = [":version", "=>", words[0]]
    if len(words) % 3 or any(word != "=>" for word in words[1::3]):
        raise Refusal(f"{title} needs a version, or options such as `git: 'URL'`")
    options = {words[at].lstrip(":"): words[at + 2] for at in range(0, len(words), 3)}
    unknown = sorted(options.keys() - OPTIONS)
    if unknown or options.get("type", "git").lstrip(":") not in ("git", "forge"):
        raise Refusal(f"{title}: modules come from the Forge or from Git, without `{unknown[0] if unknown else options['type']}`")
    path = PurePosixPath(options.get("install_path", directory), named[2])
    if path.is_absolute() or ".." in path.parts:
        raise Refusal(f"{title} would be installed outside of the project, at {path}")
    module = {"path": str(path)}
    if options.get("local") == "true":
        return {**module, "local": "true"}
    url = options.get("git", options.get("source") if options.get("type", "").endswith("git") else None)
    if url:
        # No branch of the control repository is deployed, and then r10k takes the default.
        revision = next((options[key] for key in REVISIONS if options.get(key, ":control_branch") != ":control_branch"), None)
        return {**module, "git": url, "revision": revision or "", "default": options.get("default_branch", "")}
    version = options.get("version", ":latest")
    if not named[1] or not re.fullmatch(r":latest|\d+\.\d+\.\d+[\w.+-]*", version):
        raise Refusal(f"{title}: a module of the Forge needs a name such as `puppetlabs-apt`, and an exact version or `:latest`")
    return {**module, "name": f"{named[1]}-{named[2]}", "version": version}


def download(url: str) -> bytes:
    try:
        with urllib.request.urlopen(urllib.request.Request(url, headers={"User-Agent": "rscaler"}), timeout=TIMEOUT) as answer:
            content: bytes = answer.read(DOWNLOAD_BYTES_MAX + 1)
    except OSError as error:
        raise Refusal(f"{url}: {error}") from None
    if len(content) > DOWNLOAD_BYTES_MAX:
        raise Refusal(f"{url} has more than 64 MiB")
    return content


def from_forge(module: Module, target: Path) -> None:
    forge, name = module["forge"], module["name"]
    if module["version"] == ":latest":
        release = json.loads(download(f"{forge}/v3/modules/{name}"))["current_release"]
    else:
        release = json.loads(download(f"{forge}/v3/releases/{name}-{urllib.parse.quote(module['version'])}"))
    uri = release["file_uri"]
    content = download(uri if "://" in uri else forge + uri)
    if release.get("file_sha256") not in (None, hashlib.sha256(content).hexdigest()):
        raise Refusal("its archive does not have the checksum that the Forge names")
    with tempfile.TemporaryDirectory(dir=".") as folder, tarfile.open(fileobj=io.BytesIO(content)) as archive:
        # Puppet's own tool also leaves out links.
        members = [member for member in archive if member.isfile() or member.isdir()]
        if any(member.name.startswith("/") or ".." in member.name.split("/") for member in members):
            raise Refusal("its archive has a path that leads out of it")
        archive.extractall(folder, members)
        tops = sorted(Path(folder).glob("*/metadata.json"))
        if not tops:
            raise Refusal("its archive has no metadata.json")
        tops[0].parent.rename(target)


def from_git(module: Module, target: Path) -> None:
    def git(*arguments: str) -> subprocess.CompletedProcess[str]:
        environment = {**os.environ, "GIT_TERMINAL_PROMPT": "0"}
        command = ["git", *arguments]
        return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    cloned = git("clone", "--quiet", "--no-checkout", "--", module["git"], str(target))
    if cloned.returncode:
        raise Refusal(cloned.stderr.strip())
    wanted = [name for name in (module["revision"], module["default"]) if name] or ["HEAD"]
    for name in (f"{prefix}{name}^{{commit}}" for name in wanted for prefix in ("", "origin/")):
        commit = git("-C", str(target), "rev-parse", "--verify", "--quiet", name).stdout.strip()
        if commit:
            checkout = git("-C", str(target), "checkout", "--quiet", "--force", commit)
            if checkout.returncode:
                raise Refusal(checkout.stderr.strip())
            return shutil.rmtree(target / ".git")
    raise Refusal(f"{module['git']} has no branch, tag or commit `{wanted[0]}`")


def install(modules: list[Module]) -> None:
    for module in modules:
        target = Path(module["path"])
        target.parent.mkdir(parents=True, exist_ok=True)
        try:
            (from_git if "git" in module else from_forge)(module, target)
        except (Refusal, OSError, ValueError, KeyError, tarfile.TarError) as error:
            raise Refusal(f"the module {target.name} can't be installed: {error}") from None
        # Each node gets a copy, and needs no tests.
        shutil.rmtree(target / "spec", ignore_errors=True)


def main(command: str, argument: str) -> None:
    if command == "plan":
        path = Path(argument)
        modules = read((path / "Puppetfile").read_text(errors="replace"))
        print(json.dumps([module for module in modules if not any((path / module["path"]).glob("*"))], sort_keys=True))
    else:
        install(json.loads(argument))


if __name__ == "__main__":
    try:
        main(sys.argv[1], sys.argv[2])
    except Refusal as refusal:
        sys.exit(str(refusal))
