/** The API says node and maintenance window, as its documents do. The page says host and mute. */

import { plural } from "../graphs/value";

const PHRASES: Record<string, string> = {
  "host key of node": "SSH host key of",
  "host key of host": "SSH host key of",
  "to 1 nodes": "to 1 host",
  "to 1 hosts": "to 1 host",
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

/** Steps whose summary rscaler has written. Any other summary may be somebody's command. */
const OWN_SUMMARIES = ["put the node into service", "take the node out of service", "delete the node and its machine"];

/** The summary of a step or a task. */
export function summaryText(summary: string): string {
  return OWN_SUMMARIES.includes(summary) ? inPageWords(summary) : summary;
}

/** The message of an event. What follows its first colon may come from a person or a script, so that stays as it is. */
export function eventText({ type, message }: { type: string; message: string }): string {
  if (type === "trigger-fired") {
    return firingText(message);
  }
  if (type === "scaled") {
    return reasonText(message);
  }
  return message
    .replace(/^[^:]*/, (head) => inPageWords(head).replace(/ on hosts `?\*`?$/, " on all hosts"))
    .replace(/(?<=[`(])[a-z ]+(?=[`)])/g, summaryText);
}

const BEYOND: Record<string, string> = { ">": "above", ">=": "at least", "<": "below", "<=": "at most", "!=": "not" };
const QUOTE_OR_COMPARISON = /`[^`]*`| is (-?[\d.]+)( [^\s,`]+)?, ([<>]=?|[=!]=) (-?[\d.]+)/g;

/** Such as `load 3 is above 2`. The value is rounded, unless that takes it to the threshold or past it. */
export function firingText(message: string): string {
  return inPageWords(message)
    .replace(/; it has no steps$/, "")
    .replace(QUOTE_OR_COMPARISON, (quote, value, unit = "", op, threshold) => {
      if (!op) {
        return quote;
      }
      const round = Math.abs(value) >= 1000 ? Math.round(value) : Number(Number(value).toPrecision(4));
      const shown = Math.sign(round - threshold) === Math.sign(value - threshold) ? round : value;
      return op === "==" ? ` is ${value}${unit}` : ` ${shown}${unit} is ${BEYOND[op]} ${threshold}${unit}`;
    });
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

/** What a decision about the size of a cluster did, such as `Ordered 1 host`. An order may still fail. */
export function decisionText(from: number, to: number, isDry: boolean): string {
  const [more, fewer] = isDry ? ["Would have ordered", "Would have removed"] : ["Ordered", "Ordered the removal of"];
  return to === from
    ? `Kept ${plural(to, "host")}`
    : `${to > from ? more : fewer} ${plural(Math.abs(to - from), "host")}`;
}
