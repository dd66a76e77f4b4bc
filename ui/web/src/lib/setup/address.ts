/** Addresses of hosts, as people write them for ssh and Ansible. */

/** The page adds at most this many hosts at once. */
export const HOSTS_MAX = 500;

export interface Address {
  hostname: string;
  port?: number | undefined;
  user?: string | undefined;
}

/** A host of a pasted text. */
export interface Listed extends Address {
  /** What the text calls it, if that is not its address. */
  alias?: string | undefined;
  groups?: string[];
}

/** Text whose meaning is not certain. The message says why. */
export class Unreadable extends Error {}

export function isIp(text: string): boolean {
  if (text.includes(":")) {
    return /^[\da-f:.]+$/i.test(text) && URL.canParse(`http://[${text}]`);
  }
  const parts = text.split(".");
  // Resolvers read a number with a leading zero as octal.
  return parts.length === 4 && parts.every((part) => /^(0|[1-9]\d{0,2})$/.test(part) && Number(part) < 256);
}

export function readHostname(text: string): string {
  const isName = text.length < 254 && /^\w[\w-]*(\.\w[\w-]*)*\.?$/.test(text) && /[a-z]/i.test(text);
  if (!isName && !isIp(text)) {
    throw new Unreadable("this is neither a host name nor an IP address");
  }
  return text;
}

export function readPort(text: string): number {
  if (!/^[1-9]\d{0,4}$/.test(text) || Number(text) > 65_535) {
    throw new Unreadable("a port is a number from 1 to 65535");
  }
  return Number(text);
}

export function isUser(text: string): boolean {
  return /^\w[\w.@\\$-]*$/.test(text);
}

export function readUser(text: string): string {
  if (!isUser(text)) {
    throw new Unreadable("the user's name is not valid");
  }
  return text;
}

/** Reads `host`, `user@host:port`, `2001:db8::1` or `[2001:db8::1]:port`, also after `ssh://`. */
export function readAddress(word: string): Address {
  const text = word.replace(/^ssh:\/\//, "");
  const at = text.lastIndexOf("@");
  const place = text.slice(at + 1);
  const [, host = place, port] = /^\[(.+)\](?::(.*))?$/.exec(place) ?? /^([^:]*):([^:]*)$/.exec(place) ?? [];
  return {
    hostname: readHostname(host),
    port: port === undefined ? undefined : readPort(port),
    user: at < 0 ? undefined : readUser(text.slice(0, at)),
  };
}

/** Expands Ansible's ranges: `web[01:03]`, `db-[a:c]`, and `web[1:9:2]` with a step. */
export function expand(word: string): string[] {
  if (word.length > 400) {
    throw new Unreadable("this is too long for an address");
  }
  const range = /\[(\d{0,9}:\d{1,9}|[a-z]:[a-z]|[A-Z]:[A-Z])(?::([1-9]\d*))?\]/.exec(word);
  if (!range) {
    return [word];
  }
  const [first = "", last = ""] = range[1]?.replace(/^:/, "0:").split(":") ?? [];
  const radix = /\d/.test(first) ? 10 : 36;
  const [from, step] = [Number.parseInt(first, radix), Number(range[2] ?? 1)];
  const length = Math.floor((Number.parseInt(last, radix) - from) / step) + 1;
  const tails = expand(word.slice(range.index + range[0].length));
  if (length < 1 || length * tails.length > HOSTS_MAX) {
    throw new Unreadable(length < 1 ? "the range ends before it begins" : `the range has more than ${HOSTS_MAX} hosts`);
  }
  const values = Array.from({ length }, (_, at) => (from + at * step).toString(radix).padStart(first.length, "0"));
  const cased = /[A-Z]/.test(first) ? values.map((value) => value.toUpperCase()) : values;
  return cased.flatMap((value) => tails.map((tail) => word.slice(0, range.index) + value + tail));
}

export function addressText(address: { hostname: string; port?: number | null; user?: string }): string {
  const { hostname, port, user } = address;
  const place = !port ? hostname : hostname.includes(":") ? `[${hostname}]:${port}` : `${hostname}:${port}`;
  return user ? `${user}@${place}` : place;
}
