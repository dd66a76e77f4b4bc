/** Ansible's inventories in INI and YAML: which hosts there are, their groups, and their address, port and user. */

import { parseDocument } from "yaml";
import { listText } from "../graphs/value";
import { expand, isIp, type Listed, readAddress, readHostname, readPort, readUser, Unreadable } from "./address";
import { attempt, checkCount, linesOf, type Reading, Refused, withoutComment } from "./reading";

type Variables = [name: string, value: unknown][];

/** A host or a group. */
interface Member {
  variables: Variables;
  parents: Set<string>;
}

interface Inventory {
  hosts: Map<string, Member>;
  groups: Map<string, Member>;
  reading: Reading;
}

const DEPTH_MAX = 32;
const READ = /^ansible_((ssh_)?(host|port|user)|connection|group_priority)$/;
/** Options of ssh that don't change which machine is reached, or as whom. */
const HARMLESS =
  /-o\s*(StrictHostKeyChecking|UserKnownHostsFile|IdentitiesOnly|ForwardAgent|ConnectTimeout|ConnectionAttempts|LogLevel|Control\w+|ServerAlive\w+)=\S+|-C\b/gi;

function newInventory(): Inventory {
  return { hosts: new Map(), groups: new Map(), reading: { hosts: [], leftOut: [] } };
}

function member(all: Map<string, Member>, name: string): Member {
  const one = all.get(name) ?? { variables: [], parents: new Set() };
  all.set(name, one);
  return one;
}

function addHosts({ hosts }: Inventory, pattern: string, group: string, variables: Variables): void {
  for (const { hostname, port, user } of expand(pattern).map(readAddress)) {
    // Ansible takes the port after a name only where it first meets the host.
    const first = hosts.has(hostname) ? undefined : port;
    const host = member(hosts, hostname);
    const written = Object.entries({ ansible_port: first?.toString(), ansible_user: user });
    host.variables.push(...written.filter(([, value]) => value), ...variables);
    host.parents.add(group);
    checkCount(hosts.size);
  }
}

export const SECTION = /^\[([^\s:\]]+)(?::([a-z]+))?\]$/;

/** IPv6 addresses and ranges also begin with a bracket. */
function isMeantAsSection(line: string): boolean {
  const [, inside = ""] = /^\[([^\]]*)/.exec(line) ?? [];
  return line.startsWith("[") && !isIp(inside) && !/^(\d*:\d+|[a-z]:[a-z])(:\d+)?$/i.test(inside);
}

export function readIni(text: string): Reading {
  const inventory = newInventory();
  let [group, part] = ["ungrouped", "hosts"];
  for (const { place, line } of linesOf(text)) {
    const bare = withoutComment(line);
    const section = SECTION.exec(bare);
    attempt(inventory.reading, place, () => {
      if (section) {
        [, group = "", part = "hosts"] = section;
      } else if (isMeantAsSection(bare)) {
        // The hosts below it would get the user and the port of the group above.
        throw new Refused(`${place}: a group is written as [name], without spaces`);
      } else if (part === "vars") {
        member(inventory.groups, group).variables.push(variable(bare));
      } else if (part === "children") {
        member(inventory.groups, bare).parents.add(group);
      } else if (part === "hosts") {
        const words = line.match(/#.*|(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
        const [pattern = "", ...rest] = words.filter((word) => !word.startsWith("#"));
        addHosts(inventory, pattern, group, rest.map(variable));
      } else {
        throw new Unreadable(`Ansible has no section of the type ${part}`);
      }
    });
  }
  return resolve(inventory);
}

function variable(text: string): Variables[number] {
  const [, name, value = ""] = /^(\w+)\s*=\s*(.*)$/.exec(text) ?? [];
  if (!name) {
    throw new Unreadable("a variable is written as name=value");
  }
  return [name, value.replace(/^(["'])(.*)\1$/, "$2")];
}

export function readYaml(text: string): Reading {
  const inventory = newInventory();
  const walk = (name: string, body: unknown, depth: number) => {
    const { hosts, vars, children, ...others } = Object.fromEntries(entries(body));
    if (Object.keys(others).length > 0 || depth > DEPTH_MAX) {
      throw new Refused(`${name} is no group of an Ansible inventory, with only hosts, vars and children`);
    }
    member(inventory.groups, name).variables.push(...entries(vars));
    for (const [pattern, own] of members(hosts)) {
      attempt(inventory.reading, pattern, () => addHosts(inventory, pattern, name, entries(own)));
    }
    for (const [child, below] of members(children)) {
      member(inventory.groups, child).parents.add(name);
      walk(child, below, depth + 1);
    }
  };
  // With this schema all values but null stay as they are written: `010` does not become a number.
  const document = parseDocument(text, { schema: "failsafe", customTags: ["null"], merge: true, logLevel: "error" });
  const [error] = document.errors;
  if (error) {
    throw new Refused(`Line ${error.linePos?.[0].line ?? 1}: this is not valid YAML of one inventory`);
  }
  // `ansible-inventory --list` prints the variables of all hosts in one place.
  const { _meta: meta, ...groups } = Object.fromEntries(entries(document.toJS()));
  for (const [name, body] of Object.entries(groups)) {
    walk(name, body, 0);
  }
  for (const [name, own] of entries(new Map(entries(meta)).get("hostvars"))) {
    inventory.hosts.get(name)?.variables.push(...entries(own));
  }
  return resolve(inventory);
}

/** The hosts or children of a group: keys in a written inventory, a list of names in a printed one. */
function members(value: unknown): Variables {
  const areNames = Array.isArray(value) && value.every((name) => typeof name === "string");
  return areNames ? value.map((name) => [name, null]) : entries(value);
}

function entries(value: unknown): Variables {
  if (!value) {
    return [];
  }
  if (typeof value !== "object" || Array.isArray(value)) {
    throw new Refused("This YAML is no Ansible inventory, in which groups and hosts are keys");
  }
  return Object.entries(value);
}

/** All groups above a host or group, level by level. */
function levelsAbove({ parents }: Member, groups: Inventory["groups"]): string[][] {
  const levels: string[][] = [];
  let level = [...parents];
  while (level.some((name) => name !== "all")) {
    if (levels.push(level) > DEPTH_MAX) {
      throw new Refused(`The group ${level[0]} contains itself, or is nested too deeply`);
    }
    level = [...new Set(level.flatMap((name) => [...member(groups, name).parents]))];
  }
  return levels;
}

/** The names of all groups in Ansible's order, in which later variables win: by depth, priority and name. */
function byPrecedence(groups: Inventory["groups"]): string[] {
  const ranked = [...groups].map(([name, group]) => ({
    name,
    depth: name === "all" ? -1 : levelsAbove(group, groups).length,
    priority: Number(new Map(group.variables).get("ansible_group_priority") ?? 1),
  }));
  ranked.sort((a, b) => a.depth - b.depth || a.priority - b.priority || (a.name < b.name ? -1 : 1));
  return ranked.map(({ name }) => name);
}

function resolve({ hosts, groups, reading }: Inventory): Reading {
  const order = byPrecedence(groups);
  const unread = new Set<string>();
  for (const [alias, host] of hosts) {
    const own = new Set(["all", ...levelsAbove(host, groups).flat()]);
    const inherited = order.filter((name) => own.has(name)).flatMap((name) => member(groups, name).variables);
    const variables = new Map([...inherited, ...host.variables]);
    attempt(reading, alias, () => {
      const named = [...own].filter((name) => name !== "all" && name !== "ungrouped");
      reading.hosts.push({ ...hostOf(alias, variables), groups: named });
      for (const name of [...variables.keys()].filter((one) => !READ.test(one))) {
        unread.add(name);
      }
    });
  }
  if (unread.size > 0) {
    // Only their names, because values may be passwords.
    reading.leftOut.push(`Variables: ${listText([...unread].sort(), 12)}`);
  }
  return reading;
}

function hostOf(alias: string, variables: Map<string, unknown>): Listed {
  const text = (name: string) => {
    const value = variables.get(`ansible_ssh_${name}`) ?? variables.get(`ansible_${name}`) ?? "";
    if (typeof value !== "string" || /\{[{%]|\$ANSIBLE_VAULT/.test(value)) {
      throw new Unreadable(`its ${name} is not plain text, but a template or the like`);
    }
    return value;
  };
  if (!/^(|(ansible\.builtin\.)?(ssh|smart|paramiko(_ssh)?))$/.test(text("connection"))) {
    throw new Unreadable("Ansible does not reach it over SSH");
  }
  if (["args", "common_args", "extra_args"].some((name) => text(name).replace(HARMLESS, "").trim())) {
    throw new Unreadable("it needs options of ssh, such as a jump host");
  }
  const [host, port, user] = ["host", "port", "user"].map(text);
  return {
    alias: host ? alias : undefined,
    hostname: readHostname(host || alias),
    port: port ? readPort(port) : undefined,
    user: user ? readUser(user) : undefined,
  };
}
