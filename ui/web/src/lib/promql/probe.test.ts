import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { probeCondition, probeFor, urlError } from "./probe";

it("takes only a URL that tells hosts apart", () => {
  const good = ["http://localhost:8080/up", "tcp://127.0.0.1:5432", "http://[::1]/", "https://{host}/up"];
  const bad = ["", "localhost:8080", "https://shop.example.com/", "http://localhost.example.com/"];
  expect([...good, ...bad].filter(urlError)).toEqual(bad);
});

it("probes a host's own address through SSH, and any other from a peer", () => {
  expect(probeFor("http://localhost/", "web", []).counter).toMatchObject({ name: "web_answers", via: "ssh" });
  expect(probeFor("http://{host}/", "web", []).counter.via).toBeUndefined();
});

it("uses a stored probe only if it reads the same URL on the cluster", () => {
  const url = "http://{host}/";
  const stored = { name: "web_answers", type: "scrape", probe: true, url, clusters: ["web"] };
  const choice = (change: object) => {
    const { counter, isStored } = probeFor(url, "web", [{ ...stored, ...change } as Schemas["Counter"]]);
    return [counter.name, isStored];
  };
  expect(choice({})).toEqual(["web_answers", true]);
  for (const change of [{ url: "http://{host}/a" }, { probe: false }, { clusters: ["db"] }]) {
    expect(choice(change)).toEqual(["web_answers_2", false]);
  }
});

it("selects a probe by its counter, so that no URL gets into the query", () => {
  expect(probeCondition("web.1_answers")).toBe('probe_success{job="web.1_answers"} == 1');
});
