import { expect, it } from "vitest";
import { rendered } from "./rendered";

const { nodeState, nodeStates } = await import("../api/queries");
const { UnreachableHost, UnreachableHosts } = await import("./Unreachable");

const STATES = [
  { node: "a", state: "unreachable" },
  { node: "b", state: "ok" },
  { node: "c", state: "unreachable" },
];

it("names only the given hosts that are down", () => {
  const { text } = rendered(<UnreachableHosts hosts={["a", "b"]} />, [[nodeStates, STATES]]);
  expect(text.trim()).toBe("a cannot be reached now.");
});

it("says that a host is down, and nothing of a healthy one", () => {
  const texts = STATES.slice(0, 2).map(
    (state) => rendered(<UnreachableHost host={state.node} />, [[nodeState(state.node), state]]).text,
  );
  expect(texts).toEqual([expect.stringContaining("cannot be reached. Last contact: never"), ""]);
});
