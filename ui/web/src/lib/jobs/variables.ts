/** The variables that a shell script reads, and that nothing gives it. */

import type { Schemas } from "../../api/client";

/** A login, the shell or rscaler sets these. */
const GIVEN =
  /^(RSCALER_.*|BASH.*|SSH_.*|SUDO_.*|LC_.*|XDG_.*|HOME|PATH|USER|LOGNAME|SHELL|PWD|OLDPWD|IFS|LANG|TERM|TMPDIR|HOSTNAME|E?UID|PPID|RANDOM|SECONDS|LINENO|OPTARG|OPTIND|REPLY|PIPESTATUS|_)$/;

/** What the shell does not expand: an escaped character, a comment, and single quotes outside of double quotes. */
const LITERAL = /\\.|(?<=^|\s)#[^\n]*|'[^']*'|("(?:\\.|[^"\\])*")/gs;

/** The parameters that a script seems to need. One with a fallback, as in `${name:-x}`, is not required. */
export function variablesIn(script: string): Schemas["Parameter"][] {
  if (/^#!(?!.*\b(ba|da|k|z)?sh\b)/.test(script)) {
    return [];
  }
  const code = script.replace(LITERAL, (_, quoted = "") => quoted.replaceAll(/\\./gs, ""));
  const setting = /(?<![\w$-])(\w+)\+?=|\b(?:for|select) +(\w+)|\b(?:read|local|declare|getopts) +([^;|&<\n]*)/g;
  const own = new Set([...code.matchAll(setting)].flatMap(([, ...names]) => names.join(" ").split(/\W+/)));
  const found = new Map<string, boolean>();
  for (const [, braced, fallback, bare] of code.matchAll(/\$\{([a-z_]\w*)(:?[-+=])?|\$([a-z_]\w*)/gi)) {
    const name = braced ?? bare ?? "";
    if (!own.has(name) && !GIVEN.test(name)) {
      found.set(name, found.get(name) || !fallback);
    }
  }
  return [...found].map(([name, required]) => ({ name, ...(required && { required }) }));
}
