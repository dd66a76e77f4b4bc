import type { Dashboard } from "./types";

/** The API sorts fields by name. People look for these first. */
const FIRST = ["kind", "name", "type", "title", "description", "x", "y", "w"];

function rankOf(key: unknown): number {
  return FIRST.includes(String(key)) ? FIRST.indexOf(String(key)) : FIRST.length;
}

/** The document as `rscaler apply` takes it. Each query and each place stays on one line. */
export function yamlOf(yaml: typeof import("yaml"), { rows, ...rest }: Dashboard): string {
  const document = new yaml.Document(
    { kind: "dashboard", ...rest, rows },
    { aliasDuplicateObjects: false, sortMapEntries: (one, other) => rankOf(one.key) - rankOf(other.key) },
  );
  yaml.visit(document, {
    Pair(_, { key, value }) {
      if (String(key) === "at" && yaml.isMap(value)) {
        value.flow = true;
      }
    },
  });
  return document.toString({ lineWidth: 0 });
}
