import { expect, it } from "vitest";
import { decisionText, eventText, inPageWords, reasonText } from "./wording";

it("says host for node, but not in names, queries or quotes", () => {
  expect(inPageWords("node `node` is collected again")).toBe("host `node` is reachable again");
  expect(inPageWords("It has 3 nodes.")).toBe("It has 3 hosts.");
  const kept = 'node-1 add-node node.js /usr/bin/node by (node) "a node here" `run node now';
  expect(inPageWords(kept)).toBe(kept);
});

it("leaves what a script said in an event as it is", () => {
  const message = "node `a` cannot be collected: sh: node: not found";
  expect(eventText({ type: "node-reachability", message })).toBe("host `a` cannot be reached: sh: node: not found");
});

it("says what a decision did, and then the value that led to it", () => {
  expect([decisionText(4, 3, false), decisionText(1, 3, true)]).toEqual(["Removed 1 host", "Would have added 2 hosts"]);
  const reason =
    "fewer were enough for 30 s: avg of `load` is 0.33, and the target for each node is 2; it needed up to 3 in that time";
  expect(reasonText(reason)).toBe("average `load` was 0.33, with a target for each host of 2; 3 were enough for 30 s");
});
