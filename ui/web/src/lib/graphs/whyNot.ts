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
    return { text: "The samples of this counter are pushed, and none arrived in this time range." };
  }
  if (counter.type === "query") {
    const elsewhere = isOfOneNode ? "A result without the label node is drawn only for the cluster. " : "";
    return {
      text: `The query of this counter had no result in this time range. ${elsewhere}If the query fails, the audit log says why.`,
    };
  }
  if (nodes.length === 0) {
    return { text: "There is no host on which this counter could be read." };
  }
  const reasons = nodes.map((node) => unread(counter.type, node));
  const [first] = nodes;
  const [reason] = reasons;
  if (first && reason && reasons.every((one) => one !== null)) {
    return { text: nodes.length === 1 ? `${first.name} ${reason}.` : `Each of its hosts ${reason}.` };
  }
  if (checks.length === 0) {
    return { text: "This counter has not been read yet." };
  }
  const bad = checks.filter((check) => !check.ok);
  if (bad.length === 0) {
    return {
      text: "This counter is read without errors now. In this time range it was not read, or its samples have expired or were deleted.",
    };
  }
  // Failures of whole hosts are shown once, above all graphs.
  const failed = bad.filter((check) => !isOfHost(check.failure?.code));
  const causes = [...new Set(bad.map((check) => failureText(check.failure?.code ?? "")))];
  return failed.length > 0 ? { failed } : { text: `Its hosts cannot be read: ${causes.join("; ")}.` };
}
