import { Button, Checkbox, Modal } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { all, type Schemas, send } from "../../api/client";
import { placeText } from "../../lib/forms/fieldNames";
import type { Trouble } from "../../lib/incidents/troubles";
import { Loaded } from "../parts";
import { useFix } from "./useFix";

/** Brings an object up to date with its pack. It first shows what would change. */
export default function UpdatePack({ trouble }: { trouble: Trouble }) {
  const [isOpen, setOpen] = useState(false);
  const object = trouble.object ?? "";
  return (
    <>
      <Button onClick={() => setOpen(true)}>Update…</Button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title={`Update ${object.replace("/", " ")}`} size="xl">
        <Update object={object} />
      </Modal>
    </>
  );
}

/** The documents that update an object such as `trigger/cpu`, and the fields that they would change. */
async function planOf(object: string, edits: "keep" | "replace") {
  const compared = (await all<Schemas["PackObject"]>("/api/v1/pack-objects", { edits })).find(
    ({ kind, name }) => `${kind}/${name}` === object,
  );
  const documents = [compared?.update ?? []].flat();
  const changes =
    documents.length > 0
      ? (await send<Schemas["ApplyAnswer"]>("POST", "/api/v1/apply?dry_run=true", documents)).changes
      : [];
  return { documents, differences: changes.flatMap(({ diff }) => diff ?? []), conflicts: compared?.conflicts ?? [] };
}

function Update({ object }: { object: string }) {
  const [replacesEdits, setReplacesEdits] = useState(false);
  const edits = replacesEdits ? "replace" : "keep";
  const plan = useQuery({ queryKey: ["pack-update", object, edits], queryFn: () => planOf(object, edits), gcTime: 0 });
  const fix = useFix(async (documents: unknown[]) => {
    await send("POST", "/api/v1/apply", documents);
    return `${object} is updated.`;
  });
  return (
    <Loaded query={plan}>
      {({ documents, differences, conflicts }) => (
        <div className="stack">
          {conflicts.length > 0 && (
            <Checkbox
              label="Replace my edits"
              description={`You and the pack have both changed: ${conflicts.map(({ pointer }) => placeText(pointer)).join(", ")}.`}
              checked={replacesEdits}
              onChange={() => setReplacesEdits(!replacesEdits)}
            />
          )}
          {differences.map((one) => (
            <Difference key={one.pointer} {...one} />
          ))}
          {documents.length === 0 && <p>There is no update now. Updates are offered once all peers are upgraded.</p>}
          <div>
            <Button
              variant="filled"
              disabled={documents.length === 0}
              loading={fix.isPending}
              onClick={() => fix.mutate(documents)}
            >
              Update
            </Button>
          </div>
        </div>
      )}
    </Loaded>
  );
}

function Difference({ pointer, before, after }: Schemas["Difference"]) {
  return (
    <section aria-label={placeText(pointer)}>
      <strong>{placeText(pointer)}</strong>
      <div className="two">
        {Object.entries({ Now: before, Afterwards: after }).map(([title, value]) => (
          <div key={title}>
            <span className="quiet small">{title}</span>
            <pre className="block" tabIndex={0}>
              {typeof value === "string" ? value : (JSON.stringify(value, null, 2) ?? "not set")}
            </pre>
          </div>
        ))}
      </div>
    </section>
  );
}
