import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { removalTexts, standstillOf } from "./peers";

const peer = (role: string, alive: boolean, more = {}) => ({ role, alive, ...more }) as Schemas["Peer"];

it("says that nothing moves while nobody leads, and how old everything is", () => {
  const old = "2026-12-19T12:03:10Z";
  const alone = [
    peer("voter", true, { as_of: old }),
    peer("voter", false),
    peer("voter", false),
    peer("learner", true),
  ];
  expect(standstillOf(alone)).toEqual({ answering: "1 of 3 peers answers", asOf: old });
  expect(standstillOf([peer("leader", true), peer("voter", false)])).toBeNull();
  expect(standstillOf([])).toBeNull();
});

it("tells to drain a peer before it is removed, and what its disk gives away", () => {
  const busy = removalTexts(peer("voter", true, { tasks: 1, nodes: 3 }));
  expect(busy[0]).toBe(
    "Drain the peer first, and wait until it has nothing to do. It still runs 1 task and reads 3 hosts. Its running tasks would be lost.",
  );
  const gone = removalTexts(peer("voter", false, { tasks: 1, nodes: 3 }));
  expect(gone.join(" ")).not.toContain("Drain");
  expect(gone.join(" ")).toContain("Destroy its disk");
});
