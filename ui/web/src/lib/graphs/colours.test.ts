import { expect, it } from "vitest";
import { hostColour, namedColour, strokesOf } from "./colours";

const of = (...hosts: string[]) => strokesOf(hosts.map((host) => ({ host })));

it("gives a host the same colour, whichever others are drawn", () => {
  const colours = [of("web02")[0], of("web01", "web02")[1], of("db", "web14", "web02")[2]].map((one) => one?.colour);
  expect(new Set(colours)).toEqual(new Set([hostColour("web02")]));
});

it("draws no two lines alike", () => {
  const numbered = Array.from({ length: 36 }, (_, at) => `web${at}`);
  for (const hosts of [numbered, ["a", "a", "a", "a"], ["a", "a", "a", "a", "b", ""]]) {
    expect(new Set(of(...hosts).map((one) => JSON.stringify(one))).size).toBe(hosts.length);
  }
});

it("lets nothing but a colour into a style", () => {
  expect(namedColour("#00ff00")).toBe("#00ff00");
  expect(namedColour("url(x)")).toBe(namedColour("gray"));
});
