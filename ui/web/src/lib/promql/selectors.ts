import { parser } from "@prometheus-io/lezer-promql";

/** The selectors in these expressions, each once. */
export function selectorsIn(exprs: readonly string[]): string[] {
  const found = new Set<string>();
  for (const expr of exprs) {
    // The parser does not know the variables for times.
    const text = expr.replace(/\$\{?__\w+\}?/g, "1");
    parser.parse(text).iterate({
      enter: ({ name, from, to }) => void (name === "VectorSelector" && found.add(text.slice(from, to))),
    });
  }
  return [...found];
}
