import { useMemo } from "react";
import * as yaml from "yaml";
import { LazyEditor } from "../../../components/editor/LazyEditor";
import { shapeErrors } from "../../../lib/dashboards/shape";
import type { Dashboard } from "../../../lib/dashboards/types";
import { yamlOf } from "../../../lib/dashboards/yaml";
import { mistakesIn, parse } from "../../../lib/forms/draft";
import type { Field } from "../../../lib/forms/schema";
import type { Draft } from "./useDraft";

export function Yaml({ draft, fields, refused }: { draft: Draft; fields: Field[]; refused: Map<string, string> }) {
  const text = useMemo(() => draft.text ?? yamlOf(yaml, draft.value), [draft.text, draft.value]);
  const mistakes = useMemo(() => {
    if (!draft.isBroken) {
      return refused.size > 0 ? mistakesIn(yaml, text, refused) : [];
    }
    const read = parse(yaml, text, fields);
    return "value" in read ? mistakesIn(yaml, text, shapeErrors(read.value)) : read.mistakes;
  }, [draft.isBroken, text, fields, refused]);
  const type = (next: string) => {
    const read = parse(yaml, next, fields);
    draft.type(next, "value" in read && shapeErrors(read.value).size === 0 ? (read.value as Dashboard) : null);
  };
  return <LazyEditor label="YAML" name="dashboard.yaml" value={text} mistakes={mistakes} onChange={type} />;
}
