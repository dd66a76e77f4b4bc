/** Puts the values of variables into queries and texts, by the rules of Grafana's data source for Prometheus. */

import { regexEscaped } from "../promql/quote";

/** What a variable stands for at present. */
export interface Binding {
  values: string[];
  /** Whether several values or all can be chosen. It is then a regular expression, even while it has one value. */
  isPattern: boolean;
  isAll?: boolean;
  /** What the dashboard's author wrote for "All". It is not escaped. */
  verbatim?: string;
}

export type Bindings = ReadonlyMap<string, Binding>;

const REFERENCE = /\$(\w+)|\$\{(\w+)(?::(\w+))?\}|\[\[(\w+)(?::(\w+))?\]\]/g;

/** The strings and comments of PromQL, and the code between them. */
const PIECE = /"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|`[^`]*`|#.*|[^"'`#]+/g;

/** The names after `$` in a text, whether they are variables or not. */
export function namesIn(text: string): string[] {
  return [...text.matchAll(REFERENCE)].map((found) => found[1] ?? found[2] ?? found[4] ?? "");
}

/** An unknown name stays as it is, since `$1` and `$name` also mean groups in `label_replace`. */
function replaced(text: string, bindings: Bindings, write: (binding: Binding, format?: string) => string | null) {
  return text.replace(REFERENCE, (whole, plain, braced, bracedFormat, old, oldFormat) => {
    const binding = bindings.get(plain ?? braced ?? old);
    return (binding && write(binding, bracedFormat ?? oldFormat)) ?? whole;
  });
}

function patternOf(values: string[]): string {
  const choices = values.map(regexEscaped).join("|");
  return values.length > 1 ? `(${choices})` : choices;
}

function formatted(values: string[], format: string): string | null {
  if (format === "regex") {
    return patternOf(values);
  }
  return format === "pipe" ? values.join("|") : format === "csv" || format === "raw" ? values.join(",") : null;
}

/** A text as it must be written between these quotes. */
function escaped(text: string, quote: string): string {
  return quote === '"' || quote === "'"
    ? text.replaceAll("\\", "\\\\").replaceAll(quote, `\\${quote}`).replaceAll("\n", "\\n")
    : text;
}

/** A query with the values of its variables. Those that depend on the time range, such as `$__interval`, stay. */
export function expandQuery(expr: string, bindings: Bindings): string {
  return expr.replace(PIECE, (piece) =>
    piece.startsWith("#")
      ? piece
      : replaced(piece, bindings, ({ values, isPattern, verbatim }, format) => {
          const text = formatted(values, format ?? (isPattern ? "regex" : "csv"));
          return verbatim ?? (text === null || format === "raw" ? text : escaped(text, piece.charAt(0)));
        }),
  );
}

/** A regular expression with the values of its variables. */
export function expandPattern(pattern: string, bindings: Bindings): string {
  return replaced(
    pattern,
    bindings,
    ({ values, verbatim }, format) => verbatim ?? formatted(values, format ?? "regex"),
  );
}

function textOf({ values, isAll }: Binding, format?: string): string | null {
  return format ? formatted(values, format) : isAll ? "All" : values.map(optionText).join(" + ");
}

/** What the page calls a value of a variable. A list of windows for rates may offer the one that follows the time range. */
export function optionText(value: string): string {
  return value === "$__rate_interval" ? "auto" : value;
}

/** A title or a legend with the values of its variables. */
export function expandText(text: string, bindings: Bindings): string {
  return replaced(text, bindings, textOf);
}

/** The same for Markdown. Values come from the address, so they must not become links or other markup. */
export function expandMarkdown(text: string, bindings: Bindings): string {
  return text
    .split(/(```[\s\S]*?```|`[^`\n]*`)/)
    .map((piece, at) =>
      replaced(piece, bindings, (binding, format) => {
        const value = textOf(binding, format)?.replace(/\s/g, " ");
        // Code knows no escapes.
        return (at % 2 === 1 ? value?.replaceAll("`", "'") : value?.replace(/[!-/:-@[-`{-~]/g, "\\$&")) ?? null;
      }),
    )
    .join("");
}
