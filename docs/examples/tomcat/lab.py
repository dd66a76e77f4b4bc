"""What the example has before its first document: three peers, a host with HAProxy, a server with builds, and customers."""

import ctypes
import http.client
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
import urllib.request
import zipfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, TypeVar

HERE = Path(__file__).resolve().parent
SERVLET_API = Path("/usr/share/tomcat10/lib/servlet-api.jar")
# Programs and files, with the Debian packages that have them.
NEEDS = {
    "curl": "curl",
    "haproxy": "haproxy",
    "ip": "iproute2",
    "javac": "default-jdk-headless",
    "pgrep": "procps",
    "puppet": "puppet-agent",
    "sshd": "openssh-server",
    "ssh-keygen": "openssh-client",
    "sudo": "sudo",
    "unshare": "util-linux",
    "/usr/share/tomcat10/bin/catalina.sh": "tomcat10-common",
}
HAPROXY_CFG = """\
defaults
    mode http
    timeout connect 5s
    timeout client 60s
    timeout server 60s

frontend shop
    bind :80
    default_backend web
"""
# It spares Tomcat the search for annotations, which takes seconds.
WEB_XML = """\
<web-app xmlns="https://jakarta.ee/xml/ns/jakartaee" version="6.0" metadata-complete="true">
  <absolute-ordering/>
  <servlet><servlet-name>shop</servlet-name><servlet-class>Shop</servlet-class><load-on-startup>1</load-on-startup></servlet>
  <servlet-mapping><servlet-name>shop</servlet-name><url-pattern>/</url-pattern></servlet-mapping>
</web-app>
"""
CLONE_NEWNET = 0x40000000
BEGIN = time.monotonic()

T = TypeVar("T")


class Failure(Exception):
    """The example did not go as it should."""


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGIN:4.0f} s  {text}", flush=True)


def run(*command: str | Path, stdin: str = "", seconds: float = 60) -> str:
    """Runs a program to its end, and returns its output."""
    line = " ".join(map(str, command))
    try:
        ended = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=seconds, check=False)
    except subprocess.TimeoutExpired as error:
        raise Failure(f"`{line}` has not ended within {seconds} s") from error
    if ended.returncode != 0:
        raise Failure(f"`{line}` has failed with exit code {ended.returncode}:\n{ended.stdout}{ended.stderr}")
    return ended.stdout


def until(what: str, look: Callable[[], T | None], seconds: float = 180) -> T:
    """Waits until `look` returns something true. A peer may fail to answer meanwhile."""
    end, last = time.monotonic() + seconds, ""
    while time.monotonic() < end:
        try:
            if found := look():
                return found
        except (OSError, http.client.HTTPException) as error:
            last = f" The last error was: {error}"
        time.sleep(0.3)
    raise Failure(f"It has waited {seconds} s in vain for {what}.{last}")


def isolate() -> Path:
    """Starts this program again in mount and process namespaces of its own, and returns there with an empty directory.

    The kernel ends all processes and mounts of these namespaces with that program, so nothing has to be cleaned up one by one.
    """
    if os.getpid() == 1 and "EXAMPLE_DIRECTORY" in os.environ:
        run("mount", "-t", "tmpfs", "-o", "mode=755", "example", os.environ["EXAMPLE_DIRECTORY"])
        return Path(os.environ["EXAMPLE_DIRECTORY"])
    if os.geteuid() != 0:
        sys.exit("The example needs root, to make namespaces.")
    path = os.environ["PATH"] + ":/usr/sbin:/sbin"
    if missing := [package for program, package in NEEDS.items() if not shutil.which(program, path=path)]:
        sys.exit(f"Some programs are missing. On Debian: apt-get install --no-install-recommends {' '.join(missing)}")
    binary = shutil.which(os.environ.get("RSCALER", "rscaler"))
    if not binary:
        sys.exit("rscaler was not found. Put it on the PATH, or name it in the variable RSCALER.")

    for ending in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, lambda number, _: sys.exit(128 + number))
    with tempfile.TemporaryDirectory(prefix="rscaler-example-", dir="/tmp") as directory:
        # The variables of another control plane must not reach this one.
        variables = {name: value for name, value in os.environ.items() if not name.startswith("RSCALER_")}
        variables |= {"RSCALER": os.path.abspath(binary), "PATH": path, "EXAMPLE_DIRECTORY": directory, "TMPDIR": directory}
        unshare = ["setpriv", "--pdeathsig", "KILL", "unshare", "--mount-proc", "--pid", "--kill-child"]
        command = [*unshare, sys.executable, "-B", *sys.argv]
        inner = subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, start_new_session=True, umask=0o022)
        try:
            sys.exit(inner.wait())
        finally:
            inner.kill()
            inner.wait()


def leave_the_network() -> None:
    """Gives this process and its later children a network in which only they exist."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise Failure(f"No network namespace can be made: {os.strerror(ctypes.get_errno())}")
    run("ip", "link", "set", "lo", "up")
    # This setting now belongs to the new network, which may have inherited it.
    Path("/proc/sys/net/ipv4/ip_forward").write_text("0")


def start(log: Path, *command: str | Path) -> subprocess.Popen[bytes]:
    with log.open("ab") as file:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=file, stderr=file)


def free_ports(count: int) -> list[int]:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [each.getsockname()[1] for each in sockets]
    for each in sockets:
        each.close()
    return ports


def listens(port: int) -> bool:
    socket.create_connection(("127.0.0.1", port), timeout=5).close()
    return True


class Plane:
    """A control plane on the loopback address."""

    def __init__(self, directory: Path, ports: list[int]) -> None:
        """Starts a peer for each two ports."""
        self.binary = os.environ["RSCALER"]
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.urls: dict[str, str] = {}
        self.killed: dict[str, str] = {}
        self.directory = directory
        self.addresses: dict[str, list[str]] = {}
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        directory.mkdir()
        for number, (api, peer) in enumerate(zip(ports[::2], ports[1::2], strict=True), 1):
            name = f"p{number}"
            flags = ["--name", name, "--api", f"127.0.0.1:{api}", "--peer", f"127.0.0.1:{peer}"]
            self.addresses[name] = flags.copy()
            if number == 1:
                flags.append("--bootstrap")
            else:
                token = directory / f"{name}.token"
                token.write_text(json.loads(self.cli("peers", "token", "-o", "json"))["token"])
                flags += ["--join", f"127.0.0.1:{ports[1]}", "--join-token-file", str(token)]
            self.start_peer(name, flags)
            self.urls[name] = f"http://127.0.0.1:{api}"
            if number == 1:
                self.token = until("the first peer", lambda: (directory / "p1/admin.token").read_text().strip())
            until(f"the vote of {name}", self.all_vote)

    def start_peer(self, name: str, flags: list[str]) -> None:
        data = self.directory / name
        self.processes[name] = start(self.directory / f"{name}.log", self.binary, "server", "--data-dir", data, *flags)

    def all_vote(self) -> bool:
        return sum(peer["role"] != "learner" for peer in self.get("peers")["items"]) == len(self.urls)

    def leader(self) -> str | None:
        leaders = (peer["name"] for peer in self.get("peers")["items"] if peer["role"] == "leader")
        return next((name for name in leaders if name in self.urls), None)

    def cli(self, *words: str | Path, stdin: str = "", seconds: float = 120) -> str:
        os.environ.update(RSCALER_API=",".join(self.urls.values()), RSCALER_TOKEN=self.token)
        return run(self.binary, *words, stdin=stdin, seconds=seconds)

    def get(self, path: str) -> Any:
        url = next(iter(self.urls.values()))
        request = urllib.request.Request(f"{url}/api/v1/{path}", headers={"Authorization": f"Bearer {self.token}"})
        with self.opener.open(request, timeout=10) as response:
            return json.load(response)

    def kill(self, name: str) -> None:
        self.killed[name] = self.urls.pop(name)
        self.processes[name].kill()
        self.processes[name].wait()

    def revive(self) -> None:
        """Starts the peers again that were killed."""
        while self.killed:
            name, url = self.killed.popitem()
            self.start_peer(name, self.addresses[name])
            until(f"the return of {name}", partial(self.is_ready, url))
            self.urls[name] = url

    def is_ready(self, url: str) -> bool:
        with self.opener.open(f"{url}/readyz", timeout=10):
            return True


def install_fabric(work: Path) -> None:
    """Lets a peer install Fabric into the cache that all peers of this machine share, while pip still has a network."""
    plane = Plane(work / "first", free_ports(2))
    fabfile = "from fabric import task\n@task\ndef nothing(c): pass\n"
    action = {"kind": "action", "name": "nothing", "type": "fabric", "fabfile": fabfile, "tasks": ["nothing"]}
    # The installation counts towards the timeout of the first run.
    action["timeout"] = "5m"
    plane.cli("apply", "-f", "-", stdin=json.dumps(action))
    plane.cli("run", "--action", "nothing", seconds=300)
    plane.kill("p1")


def start_builds(work: Path) -> None:
    """Builds the versions of the application, and serves them on port 8000."""
    builds = work / "builds"
    run("javac", "-J-XX:TieredStopAtLevel=1", "-cp", SERVLET_API, "-d", builds, HERE / "Shop.java")
    for version in ("1", "2", "3", "500"):
        with zipfile.ZipFile(builds / f"shop-{version}.war", "w") as war:
            war.write(builds / "Shop.class", "WEB-INF/classes/Shop.class")
            war.writestr("WEB-INF/web.xml", WEB_XML)
            war.writestr("WEB-INF/version", version)
    start(work / "builds.log", sys.executable, "-m", "http.server", "--directory", builds, "8000")
    until("the server with the builds", lambda: listens(8000))


def start_lb(work: Path) -> Path:
    """Makes these namespaces a host with sshd, HAProxy and the user ops. Returns the private key of that user."""
    # The machine's own /etc and /run stay as they are.
    for name in ("etc", "etc.work", "ops/.ssh"):
        (work / name).mkdir(parents=True)
    run("mount", "-t", "overlay", "-o", f"lowerdir=/etc,upperdir={work}/etc,workdir={work}/etc.work", "overlay", "/etc")
    run("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/run")

    for key in ("ops-key", "host-key"):
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", work / key)
    shutil.copy(work / "ops-key.pub", work / "ops/.ssh/authorized_keys")
    run("sed", "-i", "/^ops:/d", "/etc/passwd", "/etc/shadow")
    run("useradd", "--no-log-init", "--no-user-group", "--home-dir", work / "ops", "--shell", "/bin/sh", "--password", "*", "ops")
    run("chown", "-R", "ops", work / "ops")
    programs = [os.path.dirname(shutil.which(program) or "") for program in ("haproxy", "sshd")]
    path = ":".join([*programs, "/usr/sbin:/usr/bin:/sbin:/bin"])
    Path("/etc/sudoers").write_text(f'Defaults !fqdn, secure_path="{path}"\nops ALL=(ALL) NOPASSWD: ALL\n')
    Path("/run/sshd").mkdir()
    options = ["-o", "AuthenticationMethods=publickey", "-o", "StrictModes=no"]
    start(work / "sshd.log", shutil.which("sshd") or "", "-D", "-e", "-f", "/dev/null", "-h", work / "host-key", *options)

    shutil.rmtree("/etc/haproxy", ignore_errors=True)
    Path("/etc/haproxy/conf.d").mkdir(parents=True)
    Path("/etc/haproxy/haproxy.cfg").write_text(HAPROXY_CFG)
    Path("/etc/haproxy/conf.d/web.cfg").write_text("backend web\n    balance leastconn\n    option redispatch 1\n")
    files = ["-f", "/etc/haproxy/haproxy.cfg", "-f", "/etc/haproxy/conf.d"]
    start(work / "haproxy.log", "haproxy", "-W", "-p", "/run/haproxy.pid", *files)
    until("sshd and HAProxy", lambda: listens(22) and listens(80))
    return work / "ops-key"


@dataclass
class Request:
    """A request that has ended: with the host and the version that answered, with an error, or with both."""

    began: float
    host: str = ""
    version: str = ""
    error: str = ""


class Customers:
    """Each customer sends one request after the other to HAProxy, and never repeats one."""

    def __init__(self) -> None:
        self.requests: list[Request] = []
        self.running: list[tuple[threading.Thread, threading.Event]] = []

    def set(self, count: int) -> None:
        """Changes their number. Those who leave wait for their last answer."""
        while len(self.running) < count:
            stop = threading.Event()
            thread = threading.Thread(target=self.shop, args=[stop], daemon=True)
            thread.start()
            self.running.append((thread, stop))
        self.running, leaving = self.running[:count], self.running[count:]
        for _, stop in leaving:
            stop.set()
        for thread, _ in leaving:
            thread.join()

    def shop(self, stop: threading.Event) -> None:
        while not stop.is_set():
            request = Request(time.monotonic())
            connection = http.client.HTTPConnection("127.0.0.1", 80, timeout=30)
            try:
                connection.request("GET", "/")
                response = connection.getresponse()
                if response.status in (200, 500):
                    request.host, _, request.version = response.read().decode().split()
                if response.status != 200:
                    request.error = f"status {response.status}"
            except (OSError, ValueError, http.client.HTTPException) as error:
                request.error = repr(error)
            connection.close()
            self.requests.append(request)
            if request.error:
                stop.wait(0.25)

    def answers_since(self, moment: float) -> dict[str, str]:
        """The last version with which each host has answered a request that began after this moment."""
        return {each.host: each.version for each in self.requests if each.began > moment and not each.error}

    def lost(self) -> list[Request]:
        return [each for each in self.requests if each.error]
