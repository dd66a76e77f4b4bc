/** From what was typed for a receiver to its action and its secrets. */

import { type Document, writable } from "../../api/kinds";
import { freeName } from "../triggers/names";
import { type Input, SERVICES, type Service } from "./services";

export interface Draft {
  name: string;
  service: Service;
  /** By field. A field that nobody has typed into stays as it is stored. */
  typed: Record<string, string>;
  saved?: Document | undefined;
}

/** The name of the secret that a field refers to. */
export function secretIn(value: unknown): string | undefined {
  return (value as { secret?: string } | null | undefined)?.secret;
}

/** Whether the stored value of a field is in a secret or a file, so that the form can't show it. */
export function isHidden({ saved }: Draft, { field, isSealed }: Input): boolean {
  return Boolean(isSealed && saved?.[field] && typeof saved[field] === "object");
}

export function textOf(draft: Draft, input: Input): string {
  const stored = isHidden(draft, input) ? "" : [draft.saved?.[input.field] ?? []].flat().join(", ");
  return draft.typed[input.field] ?? stored;
}

/** A comma within quotes belongs to the name of a person. */
function addressesIn(text: string): string[] {
  return (text.match(/("[^"]*"|[^,;])+/g) ?? []).map((one) => one.trim()).filter(Boolean);
}

function mistakeIn(field: string, text: string): string | undefined {
  // The API can't check an address that is in a secret.
  if (field === "url" && !(/^https?:\/\/\S+$/.test(text) && URL.canParse(text))) {
    return "Paste the whole address. It begins with https:// or http://.";
  }
  if (field === "port" && !(/^[1-9]\d*$/.test(text) && Number(text) <= 65_535)) {
    return "Enter a number from 1 to 65535.";
  }
  if ((field === "to" || field === "from") && addressesIn(text).some((one) => !/^[^@]+@[^@]+$/.test(one))) {
    return "An address looks like ops@example.com.";
  }
  return undefined;
}

/** What is wrong, by field. */
export function errorsOf(draft: Draft): Map<string, string> {
  const found = new Map<string, string>();
  for (const input of SERVICES[draft.service].inputs) {
    const text = textOf(draft, input).trim();
    const isNeeded = !input.isOptional && !input.options && !isHidden(draft, input);
    const error = text ? mistakeIn(input.field, text) : isNeeded && "This field is required.";
    if (error) {
      found.set(input.field, error);
    }
  }
  return found;
}

/** The secrets that were made for this receiver, and that no other action has begun to use. */
export function ownSecrets(name: string, secrets: readonly Document[], actions: readonly Document[]): Document[] {
  const others = JSON.stringify(actions.filter((one) => one.name !== name));
  return secrets.filter((one) => one.labels?.["receiver"] === name && !others.includes(`"secret":"${one.name}"`));
}

/** The action, followed by its secrets. A new object has version 0, so that it never replaces one of the same name. */
export function documentsOf(draft: Draft, secrets: readonly Document[], actions: readonly Document[]): Document[] {
  const { name, service, typed, saved } = draft;
  const type =
    service === "mail" ? { type: "email" } : { type: "webhook", ...(service !== "webhook" && { preset: service }) };
  const action: Document = { ...(saved ? writable(saved) : type), kind: "action", name, version: saved?.version ?? 0 };
  const made: Document[] = [];
  const seal = (field: string, value: string) => {
    const own = ownSecrets(name, secrets, actions).find((one) => one.name === secretIn(saved?.[field]));
    const taken = [...secrets, ...made].map((one) => one.name);
    const secret = own?.name ?? freeName(`${name}-${field}`, taken);
    const rest = own ? writable(own) : { labels: { receiver: name } };
    made.push({ ...rest, kind: "secret", name: secret, version: own?.version ?? 0, value });
    return { secret };
  };
  for (const input of SERVICES[service].inputs) {
    const { field } = input;
    const text = field === "password" ? typed[field] : typed[field]?.trim();
    if (text && input.isSealed) {
      action[field] = seal(field, text);
    } else if (text) {
      action[field] = field === "to" ? addressesIn(text) : field === "port" ? Number(text) : text;
    } else if (text === "" && !isHidden(draft, input)) {
      delete action[field];
    }
  }
  // A stored password can't be emptied, so it goes with its user.
  if (!action["username"] && !typed["password"]) {
    delete action["password"];
  }
  return [action, ...made];
}
