/** The peer's reasons name commands for the command line. The page names its own buttons instead. */

import { pathWith } from "../navigation/paths";
import { ADD_SERVER } from "./paths";

/** A name may contain dots, but the dot at the end of a sentence is no part of it. */
const WORD = String.raw`[^\s\x60]*[^\s\x60.,;]`;
const OPTIONS = `(?: --tls| --[a-z-]+ ${WORD})*`;
const ADD = `services add (?<pack>${WORD}) (?<server>${WORD}) --from (?<node>${WORD})(?<options>${OPTIONS})`;

export const CONNECTION_BUTTON = "Address and log-in";
export const PACK_BUTTON = "Set up the pack";
export const PACK_IS_MISSING = /(reads this host: )see `rscaler packs list`/;

function command(pattern: string): RegExp {
  return new RegExp(`(?:run:? |with |record it with )?\x60?rscaler ${pattern}\x60?`, "g");
}

const REPLACEMENTS: [RegExp, string][] = [
  [command(ADD), `choose “${CONNECTION_BUTTON}”`],
  [command(`services grant ${WORD}`), "choose “Grant…”"],
  [command(`services ignore ${WORD} ${WORD}`), "choose “Ignore”"],
  [PACK_IS_MISSING, `$1choose “${PACK_BUTTON}”`],
  [command(`uncordon ${WORD}`), "if you uncordon it"],
  [command(`host-keys forget ${WORD}`), "replace the recorded key on the host's page"],
  [command(`host-keys set ${WORD} KEY\x60, or `), ""],
];

/** Commands for which the page has no button stay. */
export function withoutCommands(reason: string): string {
  return REPLACEMENTS.reduce((text, [pattern, words]) => text.replace(pattern, words), reason);
}

/** Whether a reason asks for a button that only the row of a service has. */
export function namesServiceButton(reason: string): boolean {
  return /rscaler services (add|grant|ignore) /.test(reason);
}

/** The form for a server, filled in as the reason advises. `undefined` if the reason gives no such advice. */
export function advisedFormPath(reason: string): string | undefined {
  const advice = new RegExp(`rscaler ${ADD}`).exec(reason)?.groups;
  if (!advice) {
    return undefined;
  }
  const { options = "", ...server } = advice;
  // USER is a placeholder.
  const owner = /--owner (?!USER\b)(\S+)/.exec(options)?.[1];
  return pathWith(ADD_SERVER, { ...server, owner, tls: /--(tls)/.exec(options)?.[1] });
}
