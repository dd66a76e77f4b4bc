import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import { useMay } from "../../../api/rights";
import { LazyEditor } from "../../../components/editor/LazyEditor";
import { download, Trouble, Wait } from "../../../components/parts";
import { mistakesIn, typed } from "../../../lib/forms/draft";
import { needToChange } from "../../../lib/plane/rights";
import { Notices } from "../Notices";
import { NotSaved } from "./NotSaved";
import type { Edited } from "./useEdit";
import type { ObjectFormState } from "./useObjectForm";

export function YamlEditor({ edited, form }: { edited: Edited; form: ObjectFormState }) {
  const { kind } = edited;
  const { save, refused, isConflict } = form;
  const { value, draft, type, isBroken } = form.edit;
  const mayChange = useMay(...needToChange(kind, edited.saved));
  const yaml = useQuery({
    queryKey: ["yaml"],
    queryFn: () => import("yaml"),
    staleTime: Number.POSITIVE_INFINITY,
  }).data;
  const shown = useMemo(
    () => draft?.text ?? yaml?.stringify({ kind, name: value["name"], ...value }, { lineWidth: 110 }) ?? "",
    [draft, yaml, kind, value],
  );
  const mistakes = useMemo(() => (yaml ? mistakesIn(yaml, shown, refused) : []), [yaml, shown, refused]);
  if (!yaml) {
    return <Wait lines={5} />;
  }
  return (
    <div className="stack">
      <LazyEditor
        label="YAML"
        name="document.yaml"
        value={shown}
        readOnly={!mayChange}
        mistakes={mistakes}
        onChange={(text) => type(typed(yaml, text, value, edited.fields))}
      />
      {!isConflict && refused.size === 0 && <Trouble error={save.error} />}
      <NotSaved errors={form.unsaved} fields={edited.fields} />
      <Notices edited={edited} form={form} />
      <div className="row">
        {mayChange && (
          <Button
            size="sm"
            variant="filled"
            loading={save.isPending || form.sizeCheck.isPending}
            disabled={isBroken || !form.canSave}
            onClick={() => form.sizeCheck.save(value)}
          >
            Save
          </Button>
        )}
        {form.canUndo && (
          <Button size="sm" onClick={form.undo}>
            Undo all
          </Button>
        )}
        <Button size="sm" onClick={() => download(`${String(value["name"] ?? kind)}.yaml`, shown, "application/yaml")}>
          Download
        </Button>
      </div>
    </div>
  );
}
