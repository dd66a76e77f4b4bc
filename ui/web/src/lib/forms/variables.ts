/** Variables with values of any type, typed as YAML or JSON. */

type Yaml = typeof import("yaml");

export const NO_VARIABLES = "Write names with values, such as `workers: 4`.";

/** The variables in a text; `undefined` if it has none. Any other text is returned as it is, and keeps its form from being saved. */
export function variablesIn(yaml: Yaml, text: string): unknown {
  try {
    const read: unknown = yaml.parse(text, { merge: true, logLevel: "error" }) ?? undefined;
    return read === undefined || (typeof read === "object" && !Array.isArray(read)) ? read : text;
  } catch {
    return text;
  }
}

/** The text for a value: the `typed` one, as long as it means that value. */
export function variablesText(yaml: Yaml, value: unknown, typed: string): string {
  if (JSON.stringify(variablesIn(yaml, typed)) === JSON.stringify(value ?? undefined)) {
    return typed;
  }
  return typeof value === "string" ? value : value ? yaml.stringify(value).trimEnd() : "";
}
