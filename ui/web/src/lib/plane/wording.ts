/** The API says node and maintenance window, as its documents do. The page says host and mute. */

import { plural } from "../graphs/value";

const PHRASES: Record<string, string> = {
  node: "host",
  nodes: "hosts",
  Node: "Host",
  Nodes: "Hosts",
  "maintenance-window": "mute",
  "maintenance window": "mute",
  silenced: "muted",
  "is collected again": "is reachable again",
  "cannot be collected": "cannot be reached",
};

/** A quoted text, or a phrase that is not a part of a name, a path or a query. */
const QUOTE_OR_PHRASE = new RegExp(
  `\`[^\`]*\`?|"[^"]*"|(?<!\\S)(${Object.keys(PHRASES).join("|")})(?=('s|[,.:;])?(\\s|$))`,
  "g",
);

/** A sentence of the API in the words of the page. What it quotes stays as it is. */
export function inPageWords(text: string): string {
  return text.replace(QUOTE_OR_PHRASE, (found) => PHRASES[found] ?? found);
}

/** The message of an event. What follows its first colon may come from a person or a script, so that stays as it is. */
export function eventText({ type, message }: { type: string; message: string }): string {
  return type === "scaled" ? reasonText(message) : message.replace(/^[^:]*/, inPageWords);
}

/** Why a cluster was scaled, in short. */
export function reasonText(reason: string): string {
  return inPageWords(reason)
    .replace(/\bavg of `/g, "average `")
    .replace(/ is (\S+), and the target for each host is /g, " was $1, with a target for each host of ")
    .replace(/ is (\S+), which is /g, " was $1, which is ")
    .replace(
      /fewer were enough for ([^:]+): (.+?)(?:; it needed up to (\d+) in that time)?$/,
      (_, span, why, most) => `${why}; ${most ?? "fewer"} ${most === "1" ? "was" : "were"} enough for ${span}`,
    );
}

/** What a decision about the size of a cluster did, such as `Removed 1 host`. */
export function decisionText(from: number, to: number, isDry: boolean): string {
  const [more, fewer] = isDry ? ["Would have added", "Would have removed"] : ["Added", "Removed"];
  return to === from
    ? `Kept ${plural(to, "host")}`
    : `${to > from ? more : fewer} ${plural(Math.abs(to - from), "host")}`;
}
