import type { Schemas } from "../../api/client";
import { failureText, isOfHost } from "../triggers/triggers";

type Check = Schemas["Check"];
type Node = Schemas["Node"];
type Counter = Schemas["Counter"];

/** Why a counter is not read on a node; `null` if it is. */
function unread(type: Counter["type"], node: Node): string | null {
  if (type === "ssh") {
    return node.ssh_profile ? null : "has no SSH profile, so no script is run there";
  }
  return node.jvms?.length ? null : "has no JVM profile, so there is nothing to read";
}

/** Why a counter has no samples on these nodes: a sentence, or the checks that failed. */
export function whyNot(
  counter: Pick<Counter, "name" | "type">,
  nodes: readonly Node[],
  checks: readonly Check[],
  isOfOneNode = false,
): { text: string } | { failed: Check[] } {
  if (counter.type === "push") {
    return { text: "Its samples are pushed, and none came for this time." };
  }
  if (counter.type === "query") {
    const elsewhere = isOfOneNode ? "A result without the label node is drawn only for the cluster. " : "";
    return { text: `Its query had no result for this time. ${elsewhere}If it fails, an event says why.` };
  }
  if (nodes.length === 0) {
    return { text: "There is no host on which it could be read." };
  }
  const reasons = nodes.map((node) => unread(counter.type, node));
  const [first] = nodes;
  const [reason] = reasons;
  if (first && reason && reasons.every((one) => one !== null)) {
    return { text: nodes.length === 1 ? `${first.name} ${reason}.` : `Each of its hosts ${reason}.` };
  }
  if (checks.length === 0) {
    return { text: "It has not been read yet." };
  }
  const bad = checks.filter((check) => !check.ok);
  if (bad.length === 0) {
    return {
      text: "It is read without errors now. For this time it was not read, or its samples have expired or were deleted.",
    };
  }
  // Failures of whole hosts are shown once, above all graphs.
  const failed = bad.filter((check) => !isOfHost(check.failure?.code));
  const causes = [...new Set(bad.map((check) => failureText(check.failure?.code ?? "")))];
  return failed.length > 0 ? { failed } : { text: `Its hosts cannot be read: ${causes.join("; ")}.` };
}
