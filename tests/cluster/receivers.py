"""Receivers of messages: an HTTP server and three SMTP servers. Prints their ports, and then adds a line to `received` for each message.

Its arguments are a directory that has `cert.pem` and `key.pem`, and the key of signatures. It ends with its input.
"""

import asyncio
import base64
import collections
import email.policy
import hmac
import json
import os
import ssl
import sys
import threading
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from aiosmtpd.smtp import SMTP, AuthResult

os.chdir(sys.argv[1])
received = os.open("received", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
attempts = collections.Counter()


def note(**message):
    os.write(received, (json.dumps(message) + "\n").encode())


class Http(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["content-length"]))
        name = self.headers["webhook-id"]
        attempts[name] += 1
        signed = f"{name}.{self.headers['webhook-timestamp']}.".encode() + body
        signature = "v1," + base64.b64encode(hmac.digest(sys.argv[2].encode(), signed, "sha256")).decode()
        is_signed = signature == self.headers["webhook-signature"]
        note(path=self.path, id=name, body=json.loads(body), is_signed=is_signed, authorization=self.headers["authorization"])
        # The first attempt is refused, the second gets no answer, the third a late one.
        if self.path == "/moody":
            time.sleep({2: 600, 3: 0.5}.get(attempts[name], 0))
        if self.path == "/slow":
            time.sleep(0.3)
        is_refused = self.path.startswith("/never") or self.path == "/moody" and attempts[name] == 1
        self.send_response(503 if is_refused else 200)
        self.end_headers()
        self.wfile.write(f"no such hook: {self.path}".encode())

    def log_message(self, *_):
        pass


class Mail:
    async def handle_RCPT(self, server, session, envelope, address, options):
        if address.startswith("gone@"):
            return "550 no such user"
        envelope.rcpt_tos.append(address)
        return "250 ok"

    async def handle_DATA(self, server, session, envelope):
        mail = email.message_from_bytes(envelope.content, policy=email.policy.default)
        text, html = (mail.get_body([kind]).get_content() for kind in ("plain", "html"))
        note(path="mail", id=mail["message-id"], to=envelope.rcpt_tos, subject=mail["subject"], text=text, html=html)
        return "250 queued"


def log_in(server, session, envelope, mechanism, login):
    return AuthResult(success=(login.login, login.password) == (b"ops", b"mail-password"), handled=False)


async def main():
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain("cert.pem", "key.pem")
    loop = asyncio.get_running_loop()
    strict = dict(tls_context=tls, require_starttls=True, auth_required=True, authenticator=log_in)
    servers = {
        "starttls": await loop.create_server(lambda: SMTP(Mail(), hostname="test", **strict), "127.0.0.1", 0),
        "tls": await loop.create_server(lambda: SMTP(Mail(), hostname="test"), "127.0.0.1", 0, ssl=tls),
        "none": await loop.create_server(lambda: SMTP(Mail(), hostname="test"), "127.0.0.1", 0),
    }
    http = ThreadingHTTPServer(("127.0.0.1", 0), Http)
    threading.Thread(target=http.serve_forever, daemon=True).start()
    ports = {name: server.sockets[0].getsockname()[1] for name, server in servers.items()}
    print(json.dumps({"http": http.server_port, **ports}), flush=True)
    await loop.run_in_executor(None, sys.stdin.read)


asyncio.run(main())
