import { expect, it } from "vitest";
import { takingTurns } from "./turns";

it("lets work wait for its turn, skips aborted work, and goes on after a failure", async () => {
  const inTurn = takingTurns(1);
  const begun: string[] = [];
  const work = (name: string) => async () => {
    begun.push(name);
    throw new Error(name);
  };
  const all = [inTurn(work("a")), inTurn(work("b"), AbortSignal.abort()), inTurn(work("c"))];
  expect(begun).toEqual(["a"]);
  await Promise.allSettled(all);
  expect(begun).toEqual(["a", "c"]);
});
