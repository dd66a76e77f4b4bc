// biome-ignore-all lint/suspicious/noTemplateCurlyInString: variables of dashboards are written like this
import { expect, it } from "vitest";
import { type Binding, expandMarkdown, expandQuery, expandText } from "./interpolate";

const bindings = new Map<string, Binding>([
  ["one", { values: ["a.b"], isPattern: false }],
  ["lone", { values: ["a.b"], isPattern: true }],
  ["many", { values: ["a.b", "c"], isPattern: true }],
  ["odd", { values: [`C:\\"it's"$one$&`], isPattern: false }],
  ["all", { values: ["a"], isPattern: true, isAll: true, verbatim: ".*" }],
  ["link", { values: ["[a](b)"], isPattern: false }],
]);

it.each([
  ['"$one ${one} [[one]]"', '"a.b a.b a.b"'],
  ['"$lone"', String.raw`"a\\.b"`],
  ['"$many:80"', String.raw`"(a\\.b|c):80"`],
  ["`$many`", "`(a\\.b|c)`"],
  ['"${one:regex} ${many:pipe} ${many:csv}"', String.raw`"a\\.b a.b|c a.b,c"`],
  ['"$odd"', String.raw`"C:\\\"it's\"$one$&"`],
  ["'$odd'", String.raw`'C:\\"it\'s"$one$&'`],
  ['"${odd:raw}"', String.raw`"C:\"it's"$one$&"`],
  ['"$all"', '".*"'],
  ["# it's $one\n$one", "# it's $one\na.b"],
  ['"$1 $ones $constructor" [$__range]', '"$1 $ones $constructor" [$__range]'],
])("expands %s", (expr, expected) => {
  expect(expandQuery(expr, bindings)).toBe(expected);
});

it("writes values into titles as people read them", () => {
  expect(expandText("$many of $all", bindings)).toBe("a.b + c of All");
});

it("keeps a value from becoming markup", () => {
  expect(expandMarkdown("$link `$one`", bindings)).toBe("\\[a\\]\\(b\\) `a.b`");
});
