import { expect, it } from "vitest";
import { addressText } from "./address";
import { readInventory } from "./inventory";

const hosts = (text: string) =>
  readInventory(text).hosts.map((host) => [host.alias, addressText(host), ...(host.groups ?? [])].join(" ").trim());

it.each([
  ["ops@10.0.0.1:2222 # web\r\nssh://db.example.org", ["ops@10.0.0.1:2222", "db.example.org"]],
  ["2001:db8::1\nops@[2001:db8::2]:22\n[::1]", ["2001:db8::1", "ops@[2001:db8::2]:22", "::1"]],
  ["10.0.0.1 10.0.0.2\nweb1, web2", ["10.0.0.1", "10.0.0.2", "web1", "web2"]],
  ["web[09:10]-[a:b]\n10.0.0.[1:3:2]", ["web09-a", "web09-b", "web10-a", "web10-b", "10.0.0.1", "10.0.0.3"]],
  ["127.0.0.1\tlocalhost\nff02::1 ip6-allnodes\n10.0.0.5\tdb.example.org db", ["db.example.org 10.0.0.5"]],
])("reads the list %j", (text, expected) => {
  expect(hosts(text)).toEqual(expected);
});

it.each([
  ["10.0.0.0/24", "Line 1: this is neither"],
  ["10.0.0.1-20", "neither"],
  ["010.0.0.1", "neither"],
  ["web:70000", "a port is"],
  ["ops:secret@web", "user's name"],
  ["web01 10.0.0.1", "one host on a line"],
  ["ssh -p 22 web01", "one host on a line"],
  ["web[1:999999999]", "more than 500"],
  ["a[1:300]\nb[1:300]", "at most 500"],
  ["Host web\n  HostName 10.0.0.1", "import ssh-config"],
  ["Name;IP\nweb01;10.0.0.1", "import hosts"],
  ["-----BEGIN OPENSSH PRIVATE KEY-----\nabcd", "This is a key"],
  ["web ansible_host='{{ ip }}'", "web: its host is not plain"],
  ["win ansible_connection=winrm", "over SSH"],
  ["[a]\nweb\n[all:vars]\nansible_ssh_common_args='-J gate'", "jump host"],
  ["[a]\nweb\n[a:children]\na", "contains itself"],
  ["plugin: aws_ec2", "no Ansible inventory"],
  ["all:\n  hosts: [", "not valid YAML"],
])("takes no host from %j, and says why", (text, why) => {
  expect(readInventory(text)).toEqual({ hosts: [], leftOut: [expect.stringContaining(why)] });
});

it("lets a host's variables win over its group's, and those over the parent's", () => {
  const text = `[app]
    a ansible_host=10.0.0.1 note="x # y" ansible_user=me # first
    b:2200
    [prod:children]
    app
    [app:vars]
    ansible_user = deploy
    [prod:vars]
    ansible_user=ops
    [all:vars]
    ansible_port=2222
    ansible_password=hunter2`;
  expect(hosts(text)).toEqual(["a me@10.0.0.1:2222 app prod", "deploy@b:2200 app prod"]);
  expect(readInventory(text).leftOut).toEqual(["Variables: ansible_password, note"]);
});

it("reads an inventory in YAML, with merged variables", () => {
  const text = `all:
  vars: {ansible_user: ops}
  children:
    db:
      hosts:
        db1:
        db2: &odd {ansible_port: 2200}
        db3: {<<: *odd, ansible_host: "2001:db8::3"}`;
  expect(hosts(text)).toEqual(["ops@db1 db", "ops@db2:2200 db", "db3 ops@[2001:db8::3]:2200 db"]);
});

it.each([
  ["[a:vars]\nansible_user=ops\n[a]\nw1\n[büro]\nw2", ["ops@w1 a", "w2 büro"]],
  ["[a]\nw1:2222\nw1:2223", ["w1:2222 a"]],
  ["[a]\n[2001:db8::1]\n[2001:db8::2]:22\n[a:b].org", ["2001:db8::1 a", "[2001:db8::2]:22 a", "a.org a", "b.org a"]],
  ["all:\n  hosts:\n    w1: {ansible_host: null, ansible_user: ~}\n    w2: {ansible_user: 'null'}", ["w1", "null@w2"]],
  ["w1 ansible_ssh_common_args='-o ConnectTimeout=10'", ["w1"]],
  ["db-[A:B]\nw[:1]", ["db-A", "db-B", "w0", "w1"]],
  [
    '{"_meta": {"hostvars": {"w1": {"ansible_port": 2200}}}, "all": {"children": ["a"]}, "a": {"hosts": ["w1", "w2"]}}',
    ["w1:2200 a", "w2 a"],
  ],
])("reads the inventory %j", (text, expected) => {
  expect(hosts(text)).toEqual(expected);
});

it.each(["[my group]", "[b", "[b:Vars]"])("does not put the hosts after %s into the group before it", (header) => {
  expect(readInventory(`[a]\nw1\n${header}\nw2`)).toEqual({ hosts: [], leftOut: [expect.stringContaining("Line 3")] });
});
