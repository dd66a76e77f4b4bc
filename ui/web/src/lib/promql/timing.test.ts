import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { alertIntervalOf, intervalOf, timingOf, withTimes } from "./timing";

it("fills in times, but not within strings", () => {
  const expr = `$__rate_interval \${__interval} $__interval_ms $__range_s "$__range" $__other`;
  expect(withTimes(expr, timingOf(3_600_000, 15_000))).toBe('60s 15s 15000 3600 "$__range" $__other');
  expect(withTimes("$__rate_interval", timingOf(86_400_000, 15_000))).toBe("315s");
});

it("takes the interval of the counter that a query names, or else of those with labels", () => {
  const counters = [
    { name: "cpu", type: "ssh", interval: "1s" },
    { name: "linux", type: "linux", interval: "30s" },
  ] as Schemas["Counter"][];
  expect(intervalOf(["rate(cpu[1m])"], counters)).toBe(1000);
  expect(intervalOf(['sum by (cpu) (node_cpu_seconds_total{cpu="0"})'], counters)).toBe(30_000);
});

it("does not take the interval of a named counter for the rate of another metric", () => {
  const counters = [
    { name: "tomcat-requests", type: "jmx", interval: "2s" },
    { name: "jvm", type: "jvm", interval: "15s" },
  ] as Schemas["Counter"][];
  const expr = 'rate(tomcat_requestcount_total[$__rate_interval]) or {"tomcat-requests"}';
  expect(intervalOf([expr], counters)).toBe(15_000);
  expect(intervalOf(['rate({"tomcat-requests"}[$__rate_interval])'], counters)).toBe(2000);
});

it("keeps the intervals of hosts and JVMs apart", () => {
  const counters = (linux: string, jvm: string) =>
    [
      { name: "hosts", type: "linux", interval: linux },
      { name: "java", type: "jvm", interval: jvm },
    ] as Schemas["Counter"][];
  expect(intervalOf(["rate(node_cpu_seconds_total[1m])"], counters("10s", "5m"))).toBe(10_000);
  expect(intervalOf(['rate(process_cpu_seconds_total{jvm="a"}[1m])'], counters("5m", "10s"))).toBe(10_000);
});

it("does not let a daily exporter widen the window of a trigger", () => {
  const counters = ["30s", "24h"].map((interval) => ({
    name: interval,
    type: "scrape",
    interval,
  })) as Schemas["Counter"][];
  expect([counters, counters.slice(1)].map((some) => alertIntervalOf("rate(a[1m])", some))).toEqual([
    30_000, 86_400_000,
  ]);
});
