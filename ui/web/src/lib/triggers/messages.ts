/** Notifications. Each message to each receiver is a run. */

import type { Schemas } from "../../api/client";

type Run = Schemas["Run"];

/** The types of action that send messages. */
export const MESSAGE_TYPES = ["email", "webhook"];

export function isMessage({ cause }: Partial<Run>): boolean {
  return cause?.type === "notification";
}

export function receiverOf({ steps }: Run): string {
  return steps[0]?.action ?? "its receiver";
}

export function titleOf({ cause }: Run): string {
  return (cause.reason ?? "message").replaceAll("`", "");
}

/** How far a message has come. Only its task knows of attempts that failed while the run goes on. */
export function deliveryOf(
  run: Run,
  task?: Schemas["Task"],
  trouble?: Schemas["DeliveryTrouble"],
): { state: string; text: string; error: string | null } {
  if (run.state === "succeeded") {
    return { state: run.state, text: "delivered", error: null };
  }
  const last = task?.history.at(-1);
  if (run.state !== "running") {
    return { state: run.state, text: "not delivered", error: task?.reason ?? run.reason ?? null };
  }
  // A message waits for earlier ones that its receiver has refused. A test does not.
  if (trouble && isMessage(run) && !last?.reason) {
    return { state: "failing", text: "waiting", error: trouble.reason };
  }
  return last?.reason
    ? { state: "failing", text: "retrying", error: `Attempt ${last.attempt}: ${last.reason}` }
    : { state: run.state, text: "sending", error: null };
}
