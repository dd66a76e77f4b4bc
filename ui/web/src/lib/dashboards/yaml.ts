import type { Dashboard } from "./types";

/** The document as `rscaler apply` takes it. Each query and each place stays on one line. */
export function yamlOf(yaml: typeof import("yaml"), { name, title, rows, ...rest }: Dashboard): string {
  const document = new yaml.Document(
    { kind: "dashboard", name, title, ...rest, rows },
    { aliasDuplicateObjects: false },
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
