import type { Schemas } from "../../api/client";

/** Whether the last reading failed before its script could run. */
export function hasNotRun({ failure }: Pick<Schemas["Check"], "failure">): boolean {
  return /^(unreachable|host-key|authentication|configuration)$/.test(failure?.code ?? "");
}

/** When the output of a check was printed, if its last reading reported none; otherwise `null`. */
export function olderOutput({ output, last }: Pick<Schemas["Check"], "output" | "last">): string | null {
  return output && (!last || Date.parse(output.at) < Date.parse(last)) ? output.at : null;
}
