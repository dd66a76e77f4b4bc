import { expect, it } from "vitest";
import { hasAnswered, probeOf } from "./website";

it.each([
  [" shop.example.com/health ", "https://shop.example.com/health", "shop.example.com"],
  ["http://me:pw@Wiki:8080?key=a@b", "http://me:pw@Wiki:8080?key=a@b", "wiki-8080"],
  ["tcp://taken", "tcp://taken", "taken-2"],
])("probes %s, under a free name that shows only its host", (typed, url, name) => {
  expect(probeOf({ url: typed, name: "", cluster: "web" }, ["taken"])).toMatchObject({ url, name, clusters: ["web"] });
});

it("takes only a successful probe for an answer", () => {
  const trial = (value: string) => ({
    samples: [
      { series: 'up{job="shop"}', value: "1" },
      { series: 'probe_success{job="shop"}', value },
    ],
  });
  expect([hasAnswered(trial("1")), hasAnswered(trial("0"))]).toEqual([true, false]);
});
