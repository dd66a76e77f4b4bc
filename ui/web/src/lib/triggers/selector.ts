/** Selectors of labels, such as `role=db,zone!=b,rack=~r[12],ssd,!spare`. */

interface Term {
  key: string;
  /** `has` and `lacks` ask only for the key. */
  op: "=" | "!=" | "=~" | "!~" | "has" | "lacks";
  value: string;
}

/** A pattern in quotes may have commas. */
const TERM = /(?:~ *"[^"]*"|[^,])+/g;

function termsOf(selector: string): Term[] {
  const texts = (selector.match(TERM) ?? []).map((text) => text.trim()).filter(Boolean);
  return texts.map((text) => {
    const [, key, op, value = ""] = /^([^=!]+)(=~|!~|!=|==?)(.*)$/s.exec(text) ?? [];
    if (key && op) {
      const bare = op.endsWith("~") ? value.trim().replace(/^"(.*)"$/s, "$1") : value.trim();
      return { key: key.trim(), op: op.replace("==", "=") as Term["op"], value: bare };
    }
    return text.startsWith("!") ? { key: text.slice(1).trim(), op: "lacks", value } : { key: text, op: "has", value };
  });
}

/** The labels that all objects which fit a selector have. */
export function fixedLabels(selector: string): Record<string, string> {
  return Object.fromEntries(termsOf(selector).flatMap(({ key, op, value }) => (op === "=" ? [[key, value]] : [])));
}

export function fitsLabels(selector: string, labels: Record<string, string>): boolean {
  return termsOf(selector).every((term) => fits(term, labels));
}

/** Whether a selector asks for the alerts of this name, whatever else it asks. */
export function namesAlert(selector: string, alertname: string): boolean {
  const naming = termsOf(selector).filter(({ key, op }) => key === "alertname" && (op === "=" || op === "=~"));
  return naming.length > 0 && naming.every((term) => fits(term, { alertname }));
}

function fits({ key, op, value }: Term, labels: Record<string, string>): boolean {
  const found = Object.hasOwn(labels, key) ? labels[key] : undefined;
  switch (op) {
    case "has":
    case "lacks":
      return (found !== undefined) === (op === "has");
    case "=":
    case "!=":
      return (found === value) === (op === "=");
    default:
      return patternOf(value)?.test(found ?? "") === (op === "=~");
  }
}

/** As in PromQL, a pattern must match the whole value. One that the browser can't read fits nothing. */
function patternOf(text: string): RegExp | undefined {
  const ignoresCase = text.startsWith("(?i)");
  try {
    return new RegExp(`^(?:${ignoresCase ? text.slice(4) : text})$`, ignoresCase ? "i" : "");
  } catch {
    return undefined;
  }
}
