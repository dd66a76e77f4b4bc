import { KINDS as DESCRIBED } from "../../generated/kinds";
import type { Schemas } from "./client";

/** Kinds of configuration objects, with their names in paths, on the page and in the API's description. */
export const KINDS = {
  ...DESCRIBED,
  "maintenance-window": { ...DESCRIBED["maintenance-window"], one: "mute", title: "Mutes" },
} as const;

export type Kind = keyof typeof KINDS;

/** The fields that all objects have. */
export interface Document {
  name: string;
  description?: string;
  labels?: Record<string, string>;
  version?: number;
  created?: string;
  updated?: string;
  [field: string]: unknown;
}

/** Fields that the API writes by itself. */
const READ_ONLY = new Set(["version", "created", "updated", "kind", "bytes", "sha256"]);

/** The fields of an object that can be sent back to the API. */
export function writable(document: Document): Record<string, unknown> {
  return Object.fromEntries(Object.entries(document).filter(([key, value]) => !READ_ONLY.has(key) && value !== null));
}

export type Objects = { [K in Kind]: Schemas[(typeof KINDS)[K]["schema"]] };

export function kindOfPath(path: string | undefined): Kind | null {
  const found = Object.entries(KINDS).find(([, kind]) => kind.path === path);
  return found ? (found[0] as Kind) : null;
}
