import { expect, it } from "vitest";
import * as yaml from "yaml";
import { parse } from "./draft";
import { missingIn } from "./missing";
import { fieldOf } from "./schema";
import { variablesIn, variablesText } from "./variables";

const field = fieldOf("extra_vars", { type: "object", additionalProperties: {} }, {});

it("keeps the types of variables, in the form and as YAML", () => {
  const typed = { a: 4, b: true, c: "4", d: [80] };
  expect(variablesIn(yaml, JSON.stringify(typed))).toEqual(typed);
  expect(parse(yaml, 'extra_vars: {a: 4, b: True, c: "4", d: [80]}', [field])).toEqual({
    value: { extra_vars: typed },
  });
  expect(variablesIn(yaml, " ")).toBeUndefined();
});

it.each(["a: [", "word", "- 1"])("does not save %s", (text) => {
  expect([...missingIn([field], { extra_vars: variablesIn(yaml, text) }).keys()]).toEqual(["/extra_vars"]);
});

it("shows the typed text until the value changes in another way", () => {
  expect(variablesText(yaml, { a: 1 }, "{a: 1} # one")).toBe("{a: 1} # one");
  expect(variablesText(yaml, { a: 2 }, "{a: 1}")).toBe("a: 2");
});
