"""Real peers and a real sshd on loopback, for the scripts that work with releases."""

import http.client
import json
import os
import secrets
import shutil
import socket
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

WAIT_TIMEOUT = 180
REQUEST_TIMEOUT = 20
CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "rscaler"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Failure(Exception):
    """Something went wrong that a second try would not mend."""


class Unavailable(Exception):
    """A peer did not answer, or could not serve. A write may have been carried out."""


def say(text: str) -> None:
    print(f"{time.strftime('%H:%M:%S')} {text}", flush=True)


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + WAIT_TIMEOUT
    while True:
        try:
            if condition():
                return
            last = "not yet"
        except Unavailable as error:
            last = str(error)
        if time.monotonic() > deadline:
            raise Failure(f"waited {WAIT_TIMEOUT} s for {what}; last: {last}")
        time.sleep(0.1)


def free_ports() -> Iterator[int]:
    """Ports below those that the system assigns, so that they stay free while a peer is down."""
    for port in range(10_000 + secrets.randbelow(19_000), 30_000):
        with socket.socket() as probe:
            try:
                probe.bind(("127.0.0.1", port))
            except OSError:
                continue
        yield port


@contextmanager
def sshd(directory: Path, *addresses: str) -> Iterator[None]:
    """Runs a host that lets this user in with the key `client`."""
    program = shutil.which("sshd", path=f"{CACHE}/bin:{os.environ['PATH']}:/usr/sbin")
    if program is None:
        raise Failure("there is no sshd: `scripts/test tools` unpacks one")
    for key in ("host", "client"):
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", key, "-f", directory / key], check=True)
    if os.geteuid() == 0 and not program.startswith(str(CACHE)):
        Path("/run/sshd").mkdir(exist_ok=True)
    options = [
        *(f"ListenAddress={address}" for address in addresses),
        f"HostKey={directory}/host",
        f"AuthorizedKeysFile={directory}/client.pub",
        "PasswordAuthentication=no",
        "KbdInteractiveAuthentication=no",
        "StrictModes=no",
        "PidFile=none",
        # The start-up files of this user's shell may take seconds for each login.
        f"SetEnv=HOME={directory}",
    ]
    command = [program, "-D", "-f", os.devnull, "-E", f"{directory}/sshd.log"]
    with subprocess.Popen(command + [f"-o{option}" for option in options]) as process:
        try:
            yield
        finally:
            process.terminate()


def certify(directory: Path) -> str:
    """Signs the key `client` of `sshd` with its key `host`, and returns the certificate."""
    subprocess.run(
        ["ssh-keygen", "-q", "-s", "host", "-I", "ops", "-n", "ops", "client.pub"], cwd=directory, check=True
    )
    return (directory / "client-cert.pub").read_text().strip()


@dataclass
class Peer:
    data: Path
    api: str
    address: str
    token: str = ""
    process: subprocess.Popen[bytes] | None = None

    @property
    def name(self) -> str:
        return self.data.name

    def start(self, binary: Path, *first_time: str) -> None:
        options = ["--data-dir", str(self.data), "--name", self.name, "--api", self.api]
        with self.data.with_suffix(".log").open("ab") as log:
            self.process = subprocess.Popen(
                [str(binary), "server", *options, "--peer", self.address, *first_time],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )

    def wait_until_ready(self) -> None:
        def is_ready() -> bool:
            if self.process is None or self.process.poll() is not None:
                raise Failure(f"{self.name} has ended: see {self.data}.log")
            self.send("GET", "/readyz")
            return True

        until(f"{self.name} to be ready", is_ready)

    def stop(self) -> None:
        assert self.process is not None
        self.process.terminate()
        if (status := self.process.wait(WAIT_TIMEOUT)) != 0:
            raise Failure(f"{self.name} stopped with status {status}: see {self.data}.log")

    def kill(self) -> None:
        if self.process is not None:
            self.process.kill()
            self.process.wait()

    def send(self, method: str, path: str, body: object = None, key: str | None = None) -> Any:
        headers = {"Content-Type": "application/json"}
        headers |= {"Idempotency-Key": key} if key else {}
        return self.exchange(method, path, None if body is None else json.dumps(body).encode(), headers)

    def exchange(self, method: str, path: str, data: bytes | None, headers: dict[str, str]) -> Any:
        headers = headers | {"Authorization": f"Bearer {self.token}"}
        request = urllib.request.Request(f"http://{self.api}{path}", data, headers, method=method)
        try:
            try:
                with HTTP.open(request, timeout=REQUEST_TIMEOUT) as response:
                    text = response.read().decode(errors="replace")
                    is_json = response.headers.get_content_type() == "application/json"
                    return json.loads(text) if is_json else text
            except urllib.error.HTTPError as error:
                said = f"{self.name}: {method} {path}: {error.code} {error.read().decode()}"
                raise (Unavailable if error.code in (429, 503, 504) else Failure)(said) from None
        except (OSError, http.client.HTTPException) as error:
            raise Unavailable(f"{self.name}: {error}") from None

    def read(self, path: str) -> Any:
        path = urllib.parse.urljoin("/api/v1/", path)
        return self.send("GET", f"{path}{'&' if '?' in path else '?'}consistency=linearizable")

    def schemas(self) -> Any:
        """The types of this version's API, by name."""
        return self.send("GET", "/api/openapi.json")["components"]["schemas"]

    def cli(self, binary: Path, *arguments: str) -> str:
        environment = os.environ | {"RSCALER_API": f"http://{self.api}", "RSCALER_TOKEN": self.token}
        return subprocess.check_output([binary, *arguments], env=environment, stdin=subprocess.DEVNULL, text=True)

    def read_all(self, path: str) -> list[Any]:
        page = self.read(f"{path}?limit=500")
        items: list[Any] = page["items"]
        while page.get("next"):
            page = self.read(f"{path}?limit=500&cursor={page['next']}")
            items += page["items"]
        return items


def wait_for_voters(peers: list[Peer]) -> None:
    def all_vote() -> bool:
        listed = peers[0].read_all("peers")
        return sum(peer["alive"] and peer["role"] in ("leader", "voter") for peer in listed) == len(peers)

    for peer in peers:
        peer.wait_until_ready()
    until("all peers to vote", all_vote)


def found_control_plane(peers: list[Peer], binary: Path) -> None:
    first = peers[0]
    first.start(binary, "--bootstrap")
    first.wait_until_ready()
    for peer in peers:
        peer.token = (first.data / "admin.token").read_text().strip()
    for count, peer in enumerate(peers[1:], 2):
        token = first.send("POST", "/api/v1/peers/join-tokens", {})["token"]
        peer.start(binary, "--join", first.address, "--join-token", token)
        wait_for_voters(peers[:count])
