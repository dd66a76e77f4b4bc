import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { concernsOf, type Known } from "../triggers/concerns";
import { silentJvms } from "./silentJvms";

const check = (counter: string, code: string, detail: string, node = "web01") =>
  ({ node, counter, failure: { code, detail } }) as Schemas["Check"];
const DEAD = "jvm `tomcat` does not answer: connection refused";

function sorted(...checks: Schemas["Check"][]) {
  const { silent, others } = silentJvms(checks);
  return [...silent.map(({ jvm, verdict }) => `${jvm} ${verdict}`), ...others.map(({ counter }) => counter)];
}

it("keeps a reading in which another JVM has failed for another reason", () => {
  const both = check("sessions", "missing", `jvm \`kafka\`: no such MBean; ${DEAD}`);
  expect(sorted(check("jvm", "incomplete", DEAD), both, check("load", "exit", "1"))).toEqual([
    "tomcat does not answer",
    "sessions",
    "load",
  ]);
});

it("blames the JVM for a timeout only if several counters have it", () => {
  const late = (counter: string) => check(counter, "timed-out", "jvm `tomcat`: no answer within 4s");
  expect(sorted(late("heap"))).toEqual(["heap"]);
  expect(sorted(late("heap"), late("threads"))).toEqual(["tomcat does not answer"]);
});

it("makes one concern of a dead JVM, unless an alert names it", () => {
  const lists = "states triggers hosts windows runs asking held peers scalings".split(" ");
  const checks = ["web01", "web02"].flatMap((node) =>
    ["heap", "threads"].map((counter) => check(counter, "jvm-unreachable", DEAD, node)),
  );
  const known = { ...Object.fromEntries(lists.map((name) => [name, []])), checks, units: {} } as unknown as Known;
  const texts = (more: object) => concernsOf({ ...known, ...more }).map(({ what, cause }) => `${what} ${cause}`);
  expect(texts({})).toEqual(["tomcat does not answer on web01, web02: connection refused"]);
  const triggers = [{ name: "down", labels: { suggestion: "jvm-down" } }];
  const items = [{ trigger: "down", labels: { instance: "web01/tomcat" } }];
  expect(texts({ triggers, alerts: { items } })).toEqual(["tomcat does not answer on web02: connection refused"]);
});
