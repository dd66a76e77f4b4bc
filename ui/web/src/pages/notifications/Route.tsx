import { Button, Modal, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { fieldErrors } from "../../api/client";
import { settings } from "../../api/queries";
import { useMay } from "../../api/rights";
import { useSetting } from "./useSetting";

/** The labels that an alert needs to reach a receiver. Admins can change them. */
export function Route({ name }: { name: string }) {
  const usual = useQuery(settings).data;
  const mayChange = useMay("admin");
  const [typed, setTyped] = useState<string | null>(null);
  const save = useSetting();
  const route = Object.entries(usual?.routes ?? {}).find(([receiver]) => receiver === name)?.[1];
  const text = route ? <span className="mono">{route}</span> : "all";
  const open = () => {
    save.reset();
    setTyped(route ?? "");
  };
  if (!usual || !mayChange) {
    return usual && text;
  }
  return (
    <>
      <button type="button" className="linkish" title={`Choose the alerts that ${name} gets`} onClick={open}>
        {text}
      </button>
      <Modal opened={typed !== null} onClose={() => setTyped(null)} title={`Alerts for ${name}`} size="sm">
        <form
          className="stack"
          onSubmit={(event) => {
            event.preventDefault();
            save.mutate({ routes: { [name]: typed?.trim() || null } }, { onSuccess: () => setTyped(null) });
          }}
        >
          <TextInput
            data-autofocus
            label="Only alerts with these labels"
            description="If empty, the receiver gets all alerts of the triggers that name it."
            placeholder="severity=critical"
            value={typed ?? ""}
            error={save.error && ([...fieldErrors(save.error).values()][0] ?? save.error.message)}
            onChange={(event) => setTyped(event.currentTarget.value)}
          />
          <Button type="submit" variant="filled" loading={save.isPending}>
            Save
          </Button>
        </form>
      </Modal>
    </>
  );
}
