"""What recorded peers call: an EC2 API, a bucket, receivers of messages, inventories and an exporter, on loopback."""

import re
import socket
import subprocess
import threading
import urllib.error
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from control_plane import CACHE, HTTP, Failure, until

REQUIREMENTS = Path(__file__).resolve().parents[2] / "tests/support/ec2/requirements.txt"
REGION = "eu-west-1"
PORT = 7790
MOTO_PORT = 7791
BUCKET = "backups"
ELB_VERSION = "2015-12-01"
AUTO_SCALING_VERSION = "2011-01-01"
IMAGE = "ami-12c6146b"
METRICS = """# HELP shop_orders_total Orders so far.
# TYPE shop_orders_total counter
shop_orders_total{country="de",payment="card"} 17
shop_orders_total{country="es",payment="débito"} 4.5
"""


class Services(ThreadingHTTPServer):
    def __init__(self, ip: str) -> None:
        super().__init__((ip, PORT), Handler)
        self.ip = ip
        self.address = f"{ip}:{PORT}"
        self.moto_url = f"http://{ip}:{MOTO_PORT}"
        self.ec2_answers: dict[str, str] = {}
        self.draining: set[str] = set()
        # By path, the first message to each receiver, and the text of each inventory.
        self.called_hooks: dict[str, bytes] = {}
        self.inventories: dict[str, str] = {}
        # The paths of the receivers that are down, and all messages that each has refused.
        self.failing_hooks: set[str] = set()
        self.refused_hooks: dict[str, list[bytes]] = {}
        # The paths of the receivers that answer with a permanent error.
        self.rejecting_hooks: set[str] = set()
        # The instances that leave their target group at once.
        self.idle_targets: set[str] = set()
        self.vpc = ""

    def ask_moto(self, body: str, authorization: str) -> tuple[int, str]:
        request = urllib.request.Request(f"{self.moto_url}/", body.encode(), {"Authorization": authorization})
        try:
            with HTTP.open(request) as response:
                return 200, response.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def answer_as_aws(self, body: str, authorization: str) -> tuple[int, str]:
        """moto lets a target go at once. Here it drains for ever, unless it is idle."""
        parameters = dict(urllib.parse.parse_qsl(body))
        target = parameters.get("Targets.member.1.Id", "")
        if parameters["Action"] == "DeregisterTargets" and target not in self.idle_targets:
            self.draining.add(target)
            status = 200
            xml = "<DeregisterTargetsResponse><DeregisterTargetsResult/></DeregisterTargetsResponse>"
        else:
            status, xml = self.ask_moto(body, authorization)
        if target in self.draining:
            xml = xml.replace("<State>healthy<", "<State>draining<")
        if status == 200:
            self.ec2_answers[body] = xml
        return status, xml

    def call(self, service: str, **parameters: str) -> str:
        scope = f"Credential=test/20260101/{REGION}/{service}/aws4_request"
        status, xml = self.ask_moto(urllib.parse.urlencode(parameters), f"AWS4-HMAC-SHA256 {scope}, Signature=0")
        if status != 200:
            raise Failure(f"moto answered {parameters} with {xml}")
        return xml

    def create(self, service: str, element: str, **parameters: str) -> str:
        """Returns the text of an element of the answer."""
        xml = self.call(service, **parameters)
        if found := re.search(f"<{element}>(.*?)<", xml):
            return found[1]
        raise Failure(f"moto answered {parameters} with {xml}")

    def create_bucket(self) -> None:
        authorization = "AWS4-HMAC-SHA256 Credential=test/20260101/us-east-1/s3/aws4_request, Signature=0"
        request = urllib.request.Request(f"{self.moto_url}/{BUCKET}", headers={"Authorization": authorization}, method="PUT")
        HTTP.open(request).close()

    def create_network(self, net: str) -> tuple[list[str], str]:
        """Returns two subnets for `machine_addresses`, and a target group."""
        self.vpc = self.create("ec2", "vpcId", Action="CreateVpc", CidrBlock=f"{net}.0/24")
        subnets = [
            self.create(
                "ec2",
                "subnetId",
                Action="CreateSubnet",
                VpcId=self.vpc,
                CidrBlock=block,
                AvailabilityZone=REGION + zone,
            )
            for zone, block in (("a", f"{net}.16/28"), ("b", f"{net}.32/28"))
        ]
        return subnets, self.create_target_group("shop")

    def create_target_group(self, name: str) -> str:
        group = {"Version": ELB_VERSION, "Name": name, "Protocol": "HTTP", "Port": "80", "VpcId": self.vpc}
        return self.create("elasticloadbalancing", "TargetGroupArn", Action="CreateTargetGroup", **group)

    def create_target(self, name: str, subnet: str, port: str) -> tuple[str, str]:
        """Returns a new target group, and an idle instance that is registered there on this port."""
        group = self.create_target_group(name)
        launch = {"ImageId": IMAGE, "MinCount": "1", "MaxCount": "1", "SubnetId": subnet}
        # The first addresses of the subnet are left to the machines that rscaler launches.
        address = f"{self.ip.rpartition('.')[0]}.{29 + len(self.idle_targets)}"
        instance = self.create("ec2", "instanceId", Action="RunInstances", PrivateIpAddress=address, **launch)
        target = {"Targets.member.1.Id": instance, "Targets.member.1.Port": port}
        self.call("elasticloadbalancing", Action="RegisterTargets", Version=ELB_VERSION, TargetGroupArn=group, **target)
        self.idle_targets.add(instance)
        return group, instance

    def create_scaling_group(self, name: str) -> tuple[str, list[str]]:
        """Returns a new target group, and the two idle instances of an Auto Scaling group that are registered there."""
        group = self.create_target_group(name)
        block = f"{self.ip.rpartition('.')[0]}.{128 + 16 * len(self.idle_targets)}/28"
        subnet = self.create("ec2", "subnetId", Action="CreateSubnet", VpcId=self.vpc, CidrBlock=block)
        launch = {"Version": AUTO_SCALING_VERSION, "LaunchConfigurationName": name}
        self.call("autoscaling", Action="CreateLaunchConfiguration", ImageId=IMAGE, InstanceType="t3.small", **launch)
        # moto replaces a grace period of 0 by five minutes.
        size = {"MinSize": "2", "MaxSize": "2", "HealthCheckGracePeriod": "1"}
        network = {"VPCZoneIdentifier": subnet, "TargetGroupARNs.member.1": group}
        self.call("autoscaling", Action="CreateAutoScalingGroup", AutoScalingGroupName=name, **launch, **size, **network)
        instances = self.targets(group)
        self.idle_targets.update(instances)
        return group, instances

    def targets(self, group: str) -> list[str]:
        """The healthy instances of a target group."""
        xml = self.call("elasticloadbalancing", Action="DescribeTargetHealth", Version=ELB_VERSION, TargetGroupArn=group)
        members = re.findall(r"<Id>(.*?)<.*?<State>(.*?)<", xml, re.DOTALL)
        return [instance for instance, state in members if state == "healthy"]


def pool_addresses(net: str, pool: int) -> list[str]:
    return [f"{net}.{60 + 2 * pool + number}" for number in range(2)]


def machine_addresses(net: str) -> list[str]:
    """Those of EC2 and of two pools. One sshd listens on at most 16 addresses."""
    of_ec2 = [f"{net}.{first + number}" for first in (20, 36) for number in range(5)]
    return of_ec2 + pool_addresses(net, 0) + pool_addresses(net, 1)


def spare_address(net: str) -> str:
    """The sshd listens here too, but no other host has this address."""
    return f"{net}.10"


class Handler(BaseHTTPRequestHandler):
    server: Services

    def do_GET(self) -> None:
        self.reply(200, self.server.inventories.get(self.path, METRICS))

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path in self.server.failing_hooks | self.server.rejecting_hooks:
            self.server.refused_hooks.setdefault(self.path, []).append(body)
            self.reply(503 if self.path in self.server.failing_hooks else 400, "")
        elif self.path.startswith("/hooks/"):
            self.server.called_hooks.setdefault(self.path, body)
            self.reply(200, "")
        else:
            self.reply(*self.server.answer_as_aws(body.decode(), self.headers["Authorization"]))

    def reply(self, status: int, text: str) -> None:
        self.send_response_only(status)
        self.send_header("Content-Length", str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())


@contextmanager
def serve(ip: str) -> Iterator[Services]:
    def moto_listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((ip, MOTO_PORT)) == 0

    version = REQUIREMENTS.read_text().split("moto==")[1].split()[0]
    python = CACHE / f"moto-{version}/bin/python"
    if not python.exists():
        raise Failure(f"{python} is missing: `scripts/test tools` installs it")
    with ExitStack() as cleanup:
        command = [str(python), "-m", "moto.server", "-H", ip, "-p", str(MOTO_PORT)]
        moto = cleanup.enter_context(
            subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        )
        cleanup.callback(moto.kill)
        until("moto to listen", moto_listens)
        services = cleanup.enter_context(Services(ip))
        threading.Thread(target=services.serve_forever).start()
        cleanup.callback(services.shutdown)
        yield services
