"""What the SSH profile of the job's host says."""


class ProfileUser(str):
    """The login user: the user that a fabfile sees if it names none itself.

    This name is not sent, since the gateway knows the login user of each node. It refuses any other name that a fabfile gives.
    """


class ProfilePort(str):
    """The port of a node, which Fabric 1 keeps in `env.port` while a task runs there. It says nothing about other hosts."""


class HostPassword(str):
    """The password for sudo. No other host gets it."""
