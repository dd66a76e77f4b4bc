import type { Schemas } from "../../api/client";

/** The node of a value that a trigger saw; `null` if it is of the whole cluster, whose own series stand at `~CLUSTER`. */
export function nodeOf({ node }: Schemas["Evidence"]): string | null {
  return node && !node.startsWith("~") ? node : null;
}
