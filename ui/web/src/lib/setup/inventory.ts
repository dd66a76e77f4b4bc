/** Reads the hosts in a pasted text. Peers will connect to them, so nothing is guessed: what is uncertain is left out and named. */

import { expand, isIp, type Listed, readAddress, readHostname, Unreadable } from "./address";
import { readIni, readYaml, SECTION } from "./ansible";
import { attempt, checkCount, linesOf, type Reading, Refused, withoutComment } from "./reading";

const TEXT_MAX = 200_000;

/** Texts of which single words or lines would pass for host names. */
const FOREIGN: [RegExp, string][] = [
  [/^(-----BEGIN |PuTTY-User-Key-File|ssh-(rsa|ed25519) )/m, "This is a key, not a list of hosts"],
  [/^(Host|HostName|Match)[ \t]+[^\s=]+( |$)/im, "This is a configuration of OpenSSH: use `rscaler import ssh-config`"],
  [
    /^(.*[,;\t|] *)?"?(name|hostname|host|ip|ip address|address|fqdn)"? *([,;\t|\n]|$)/i,
    "This is a spreadsheet: use `rscaler import hosts`",
  ],
];

/** Reads a list of addresses, /etc/hosts, or an Ansible inventory. */
export function readInventory(text: string): Reading {
  try {
    if (text.length > TEXT_MAX) {
      throw new Refused("The text is too long for the page");
    }
    const lines = linesOf(text).map(({ line }) => withoutComment(line));
    const foreign = FOREIGN.find(([pattern]) => pattern.test(lines.join("\n")));
    if (foreign) {
      throw new Refused(foreign[1]);
    }
    const [first = ""] = lines;
    if (/^(---|\{|[\w.-]+:\s)/.test(first) || (lines.length > 1 && /^[\w.-]+:$/.test(first))) {
      return readYaml(text);
    }
    return lines.some((line) => SECTION.test(line) || /\s\w+=/.test(line)) ? readIni(text) : readList(text);
  } catch (error) {
    // The YAML library also throws, if aliases are unknown or too many.
    return { hosts: [], leftOut: [error instanceof Error ? error.message : String(error)] };
  }
}

function readList(text: string): Reading {
  const reading: Reading = { hosts: [], leftOut: [] };
  for (const { place, line } of linesOf(text)) {
    attempt(reading, place, () => reading.hosts.push(...readLine(withoutComment(line))));
    checkCount(reading.hosts.length);
  }
  return reading;
}

function readLine(line: string): Listed[] {
  const words = line.split(/[\s,]+/).filter(Boolean);
  checkCount(words.length);
  const [first = "", alias] = words;
  const isAddress = (word: string) => isIp(word) || /[@:]/.test(word);
  if (isIp(first) && alias && !line.includes(",") && !words.slice(1).some(isAddress)) {
    if (/^(127\.|0\.0\.0\.0$|255\.|::1?$|fe00:|ff0\w:)/i.test(first)) {
      throw new Unreadable(`${first} is no other machine`);
    }
    return [{ hostname: first, alias: readHostname(alias) }];
  }
  // `web01 10.0.0.1` may be one host or two, and `ssh web01` is a command.
  const areNames = words.every((word) => !isAddress(word) && /[\d.]/.test(word));
  if (words.length > 1 && !areNames && !words.every(isAddress)) {
    throw new Unreadable("write one host on a line, or an IP address and then its name");
  }
  const addresses = words.flatMap(expand);
  checkCount(addresses.length);
  return addresses.map(readAddress);
}
