import { hasAnswered } from "../lib/setup/website";
import { api, must, type Schemas } from "./client";

export class NoAnswer extends Error {}

/** Requests the URL of a probe once, and throws `NoAnswer` unless it succeeds. */
export async function tryProbe(body: Schemas["TryCounter"]): Promise<void> {
  const trial = await must(api.POST("/api/v1/counters/try", { body }));
  if (!hasAnswered(trial)) {
    throw new NoAnswer(`The test has failed, so nothing is saved: ${trial.failure ?? trial.warning}`);
  }
}
