import type { Schemas } from "../../api/client";

type Sender = Pick<Schemas["Trigger"], "name" | "notify" | "escalate" | "steps">;

/** The triggers or schedules that send messages to a receiver. `usual` are the default receivers. */
export function usersOf<T extends Sender>(receiver: string, all: readonly T[], usual: readonly string[]): T[] {
  return all.filter(
    ({ notify, escalate, steps = [] }) =>
      (notify ?? usual).includes(receiver) ||
      escalate?.to.includes(receiver) ||
      steps.some(({ action }) => action === receiver),
  );
}

/** Whether a trigger, a schedule or a job sends its messages to the default receivers. `notify: []` chooses silence. */
export function usesDefault({ notify, enabled }: Pick<Schemas["Trigger"], "notify" | "enabled">): boolean {
  return !notify && enabled !== false;
}
