import { expect, it } from "vitest";
import { decisionText, eventText, inPageWords, reasonText, summaryText } from "./wording";

it("says host for node, but not in names, queries or quotes", () => {
  expect(inPageWords("node `node` is collected again")).toBe("host `node` is reachable again");
  expect(inPageWords("`web` goes from 2 to 1 nodes: idle")).toBe("`web` goes from 2 to 1 host: idle");
  expect(inPageWords("It has 3 nodes.")).toBe("It has 3 hosts.");
  const kept = 'node-1 add-node node.js /usr/bin/node by (node) "a node here" `run node now';
  expect(inPageWords(kept)).toBe(kept);
});

it("leaves what a script said in an event as it is", () => {
  const message = "node `a` cannot be collected: sh: node: not found";
  expect(eventText({ type: "node-reachability", message })).toBe("host `a` cannot be reached: sh: node: not found");
});

it("says host in the steps that rscaler has named, and in no command", () => {
  const message =
    "run 9 started on node `a`: `take the node out of service`, `b` (put the node into service), `which node`";
  expect(eventText({ type: "run-started", message })).toBe(
    "run 9 started on host `a`: `take the host out of service`, `b` (put the host into service), `which node`",
  );
});

it("says what a decision did, and then the value that led to it", () => {
  expect([decisionText(4, 3, false), decisionText(1, 3, true)]).toEqual([
    "Ordered the removal of 1 host",
    "Would have ordered 2 hosts",
  ]);
  expect(decisionText(1, 4, false)).toBe("Ordered 3 hosts");
  const reason =
    "fewer were enough for 30 s: avg of `load` is 0.33, and the target for each node is 2; it needed up to 3 in that time";
  expect(reasonText(reason)).toBe("average `load` was 0.33, with a target for each host of 2; 3 were enough for 30 s");
});

it.each([
  ["load is 0.4, > 0.2; it has no steps", "load 0.4 is above 0.2"],
  [
    "cpu is 75.0512345678, >= 75 and free `/a is 1, > 2` is -1, < 0; run 3",
    "cpu 75.05 is at least 75 and free `/a is 1, > 2` -1 is below 0; run 3",
  ],
  ["wait is 22.51234 ms, > 22; run 3", "wait 22.51 ms is above 22 ms; run 3"],
  ["load is 2.00001, > 2; run 3", "load 2.00001 is above 2; run 3"],
  ["up is 0, == 0; maintenance window `w` holds back its steps", "up is 0; mute `w` holds back its steps"],
])("words a firing: %s", (stored, shown) => {
  expect(eventText({ type: "trigger-fired", message: `trigger \`t\` fired: ${stored}` })).toBe(
    `trigger \`t\` fired: ${shown}`,
  );
});

it("says all hosts for the pattern that fits them all", () => {
  expect(eventText({ type: "run-started", message: "run 1 started on nodes `*`: ls" })).toBe(
    "run 1 started on all hosts: ls",
  );
});

it.each(["node", "host"])("does not say host twice for the key of a %s", (word) => {
  expect(eventText({ type: "host-key", message: `host key of ${word} \`a\` recorded` })).toBe(
    "SSH host key of `a` recorded",
  );
});

it("says host in the summaries of scaling, and leaves commands alone", () => {
  expect(["put the node into service", "node app.js"].map(summaryText)).toEqual([
    "put the host into service",
    "node app.js",
  ]);
});
