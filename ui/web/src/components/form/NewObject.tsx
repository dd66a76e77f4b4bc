import { Button, Modal } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { fieldErrors, send } from "../../api/client";
import { type Document, KINDS, type Kind } from "../../api/kinds";
import { useUnsaved } from "../../api/live";
import { client, description } from "../../api/queries";
import { say } from "../../app/toast";
import { missingIn, neededAtFirst } from "../../lib/forms/missing";
import { isSameAt } from "../../lib/forms/pointer";
import { blank, fieldsOf } from "../../lib/forms/schema";
import { withHints } from "../../lib/hints";
import { Loaded, Trouble } from "../parts";
import { KindFields } from "./KindFields";

type Value = Record<string, unknown>;

interface Props {
  kind: Kind;
  start: Value;
  opened: boolean;
  onClose: () => void;
  onCreated: (name: string) => void;
}

/** A dialog that creates an object, above the form that needs it. */
export function NewObject({ kind, start, opened, onClose, onCreated }: Props) {
  const { one, path, schema } = KINDS[kind];
  const described = useQuery(description);
  const fields = useMemo(() => {
    const all = described.data?.components.schemas ?? {};
    return neededAtFirst(kind, withHints(kind, fieldsOf(all[schema] ?? {}, all)));
  }, [described.data, kind, schema]);
  const [typed, setTyped] = useState<Value | null>(null);
  const [isChecked, setChecked] = useState(false);
  const value = typed ?? blank(fields, start);
  useUnsaved(opened && typed !== null);
  const create = useMutation({
    mutationFn: (body: Value) => send<Document>("POST", `/api/v1/${path}`, body),
    onSuccess: async ({ name }) => {
      await client.invalidateQueries({ queryKey: [kind, "list"] });
      say(`${name} is saved.`);
      onCreated(name);
    },
    // The request may hold a secret.
    gcTime: 0,
  });
  const missing = missingIn(fields, value);
  const refused = [...fieldErrors(create.error)].filter(([pointer]) => isSameAt(create.variables, value, pointer));
  const errors = new Map([...refused, ...(isChecked ? missing : [])]);
  return (
    <Modal
      opened={opened}
      onClose={onClose}
      title={`New ${one}`}
      size={720}
      closeOnEscape={!typed}
      closeOnClickOutside={!typed}
    >
      <Loaded query={described}>
        {() => (
          <form
            className="form"
            noValidate
            onSubmit={(event) => {
              event.preventDefault();
              setChecked(true);
              if (missing.size === 0) {
                create.mutate(value);
              }
            }}
          >
            <KindFields kind={kind} fields={fields} state={{ value, onChange: setTyped, errors }} isNew />
            {isChecked && missing.size > 0 && <p role="alert">Not saved. Fill in or correct the marked fields.</p>}
            <Trouble error={create.error} />
            <div className="row">
              <Button type="submit" size="sm" variant="filled" loading={create.isPending}>
                Create {one}
              </Button>
              <Button size="sm" onClick={onClose}>
                Cancel
              </Button>
            </div>
          </form>
        )}
      </Loaded>
    </Modal>
  );
}
