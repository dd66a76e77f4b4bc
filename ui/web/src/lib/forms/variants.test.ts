import { expect, it } from "vitest";
import type { Field } from "./schema";
import { emptyIn, formOf, formsFor, narrowed } from "./variants";

const field = {
  name: "password",
  type: "variants",
  optional: true,
  free: true,
  words: ["ask"],
  shapes: [{ name: "secret" }],
} as unknown as Extract<Field, { type: "variants" }>;

it("knows each form again by the value that it begins with", () => {
  for (const form of ["", "text", "kept", "ask", "of:secret"]) {
    expect(formOf(field, emptyIn(field, form))).toBe(form);
  }
  expect(formOf(field, { secret: "key" })).toBe("of:secret");
  expect(formOf(field, "hush")).toBe("text");
});

it("offers the output format prometheus only to a counter that has it", () => {
  const parse = { ...field, name: "parse", words: ["prometheus", "metrics"] };
  expect(narrowed(parse, "", {}).words).toEqual(["metrics"]);
  expect(narrowed(parse, "prometheus", {}).words).toEqual(["prometheus", "metrics"]);
});

it("offers to keep a stored credential only if there was one", () => {
  const labels = (form: string, wasKept: boolean) => formsFor(field, form, wasKept).map((one) => one.label);
  expect(labels("", false)).toEqual(["none", "enter it here", "ask", "from a secret"]);
  expect(labels("kept", true)).toEqual(["none", "set, not shown", "enter a new one…", "ask", "from a secret"]);
  expect(labels("text", true)).toContain("set, not shown");
});
