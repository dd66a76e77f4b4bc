import { expect, it } from "vitest";
import { followed, needsEach } from "./fab";

const one = { type: "fabric", fab: "one" };

it("gives one fab only to a new action", () => {
  expect(followed({ type: "command" }, { type: "fabric" }, true, false).value).toMatchObject(one);
  expect(followed({ type: "fabric" }, { type: "fabric", timeout: "1m" }, false, false).value["fab"]).toBeUndefined();
  expect(followed({ type: "command", batch: 2 }, { type: "fabric", batch: 2 }, true, false).value["fab"]).toBe("each");
});

it("leads to a fab for each host, and back only if it has led there", () => {
  const led = followed(one, { ...one, canary: 1 }, false, false);
  expect(led).toEqual({ value: { type: "fabric", fab: "each", canary: 1 }, isLed: true });
  const cleared = { type: "fabric", fab: "each" };
  expect(followed(led.value, cleared, false, true).value).toEqual(one);
  expect(followed(led.value, cleared, false, false).value).toEqual(cleared);
  expect(followed(led.value, { ...one, canary: 1 }, false, true).value["fab"]).toBe("one");
});

it("knows which shares of failures one fab can follow", () => {
  expect(["0%", "25%", "100%"].map((max_failures) => needsEach({ max_failures, batch: 0 }))).toEqual([
    false,
    true,
    false,
  ]);
});
