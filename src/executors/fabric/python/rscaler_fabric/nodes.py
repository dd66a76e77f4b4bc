"""Makes Paramiko reach nodes through the gateway, for both Fabrics and for fabfiles that use Paramiko themselves."""

from functools import cache

import paramiko

from rscaler_gateway import connect, find, sudo_password

from .profile import ProfilePort, ProfileUser

# In seconds. The peer gives up earlier if it can't reach a node.
TIMEOUT = 120
PARAMIKO_OPEN = paramiko.Transport.open_channel


def use_gateway(visit, logins):
    """`visit` gets the name of each node to which the script connects, and may refuse it."""

    def visit_and_log_in(client, hostname, port=22, username=None, **_):
        node = look_up(hostname, port, username or None).get("name")
        visit(node)
        with logins.to(node):
            log_in(client, hostname, port, username)

    paramiko.SSHClient.connect = visit_and_log_in
    paramiko.Transport.open_channel = open_channel


def look_up(host, port=None, user=None):
    """What the gateway says about a host. What the script has not chosen itself does not count."""
    return ask_gateway(host, chosen_port(port), None if isinstance(user, ProfileUser) else user)


ask_gateway = cache(find)


@cache
def sudo_password_of(node):
    return node and sudo_password(node)


def chosen_port(port):
    return int(port) if port and not isinstance(port, ProfilePort) else None


def log_in(client, hostname, port, username):
    """Replaces `SSHClient.connect`. Addresses, keys, passwords and jump hosts are the peer's concern."""
    transport = client._transport = paramiko.Transport(connect(f"ssh {hostname} {chosen_port(port) or 22}"))
    transport.banner_timeout = transport.auth_timeout = TIMEOUT
    transport.start_client(timeout=TIMEOUT)
    try:
        transport.auth_none("" if username is None or isinstance(username, ProfileUser) else username)
    except paramiko.SSHException as error:
        transport.close()
        banner = transport.auth_handler.banner
        raise paramiko.AuthenticationException(banner.decode().strip() if banner else str(error)) from None


def open_channel(transport, *arguments, timeout=None, **options):
    """Replaces Paramiko's method. Fabric 1 waits 10 seconds, and a peer may stand still for longer."""
    return PARAMIKO_OPEN(transport, *arguments, timeout=timeout and max(timeout, TIMEOUT), **options)
