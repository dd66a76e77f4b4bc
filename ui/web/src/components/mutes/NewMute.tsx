import { Button, Modal, Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { placesOfTrigger } from "../../lib/plane/rights";
import type { Scope } from "../../lib/triggers/mute";
import { useOperatedPlaces } from "../hooks/useNames";
import { Icon } from "../Icon";
import { MuteForm } from "./MuteForm";

const OPTIONS_MAX = 100;

/** A button that mutes any cluster, trigger or host. */
export function NewMute() {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <Button variant="filled" leftSection={<Icon name="plus" size={14} />} onClick={() => setOpen(true)}>
        New mute
      </Button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title="New mute">
        <Form onDone={() => setOpen(false)} />
      </Modal>
    </>
  );
}

function Form({ onDone }: { onDone: () => void }) {
  const may = useRights();
  const { clusters, hosts } = useOperatedPlaces();
  const triggers = useQuery(objects("trigger")).data?.filter((one) => may("operator", placesOfTrigger(one))) ?? [];
  const scopes = new Map<string, Scope>([
    ...clusters.map((value) => [`cluster ${value}`, { field: "cluster", value }] as const),
    ...triggers.map(({ name }) => [`trigger ${name}`, { field: "trigger", value: name }] as const),
    ...hosts.map((value) => [`host ${value}`, { field: "node", value }] as const),
  ]);
  const [chosen, setChosen] = useState<string | null>(null);
  const scope = scopes.get(chosen ?? "");
  return (
    <MuteForm scopes={scope ? [scope] : []} onDone={onDone}>
      <Select
        data-autofocus
        label="What"
        placeholder="A cluster, a trigger or a host"
        description={
          <Link className="link" to="/admin/maintenance-windows/+new">
            Plan a later or recurring mute, or mute by labels
          </Link>
        }
        searchable
        limit={OPTIONS_MAX}
        nothingFoundMessage="Nothing has this name."
        data={[...scopes.keys()]}
        value={chosen}
        onChange={setChosen}
      />
    </MuteForm>
  );
}
