import { Button, Modal, MultiSelect, Select, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { type Schemas, send } from "../../api/client";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { say } from "../../app/toast";
import { labelPatch } from "../../lib/fleet/nodes";
import { listText } from "../../lib/graphs/value";
import { Trouble } from "../parts";
import { hostsText } from "./hostsText";

export const CHANGES = ["Label", "Move", "Remove"] as const;
export type Change = (typeof CHANGES)[number];

const DONE = { Label: "Labelled", Move: "Moved", Remove: "Removed" };
/** So many requests are sent at once. */
const BATCH = 5;
const REFUSALS_SHOWN = 3;

/** Patches each host, or deletes it if there is no patch. A refusal does not hold up the others. */
async function changeEach(names: string[], patch: object | undefined) {
  const refusals: { name: string; error: unknown }[] = [];
  const change = (name: string) =>
    send(patch ? "PATCH" : "DELETE", `/api/v1/nodes/${encodeURIComponent(name)}`, patch).catch((error) =>
      refusals.push({ name, error }),
    );
  for (let at = 0; at < names.length; at += BATCH) {
    await Promise.all(names.slice(at, at + BATCH).map(change));
  }
  return refusals;
}

/** A dialog that labels, moves or removes hosts. */
export function ChangeHosts({ verb, hosts, onClose }: { verb: Change; hosts: Schemas["Node"][]; onClose: () => void }) {
  const may = useRights();
  const clusters = useQuery(objects("cluster")).data ?? [];
  const [typed, setTyped] = useState("");
  const [dropped, setDropped] = useState<string[]>([]);
  const [cluster, setCluster] = useState<string | null>(null);
  const names = hosts.map(({ name }) => name);
  const labels = labelPatch(typed, dropped);
  const patch = { Label: { labels }, Move: { cluster }, Remove: undefined }[verb];
  const isComplete = { Label: labels && Object.keys(labels).length > 0, Move: cluster, Remove: true }[verb];
  const followed = clusters.filter(({ name, follow }) => follow && hosts.some((host) => host.cluster === name));
  const change = useMutation({
    mutationFn: (all: string[]) => changeEach(all, patch),
    onSuccess: (refusals, all) => {
      const done = all.filter((name) => !refusals.some((one) => one.name === name));
      if (done.length > 0) {
        say(`${DONE[verb]} ${listText(done)}.`);
      }
      if (refusals.length === 0) {
        onClose();
      }
    },
  });
  const refusals = change.data ?? [];
  return (
    <Modal opened onClose={onClose} title={`${verb} ${hostsText(hosts)}`}>
      <form
        className="stack"
        onSubmit={(event) => {
          event.preventDefault();
          change.mutate(names);
        }}
      >
        {names.length > 1 && <p className="quiet">{listText(names, 8)}</p>}
        {verb === "Label" && (
          <>
            <TextInput
              data-autofocus
              label="Set labels"
              placeholder="such as: role=db, zone=b"
              description="Other labels stay. Labels also decide which roles, mutes and runs cover a host."
              value={typed}
              error={!labels && "Write each label as key=value."}
              onChange={(event) => setTyped(event.currentTarget.value)}
            />
            <MultiSelect
              label="Take off labels"
              data={[...new Set(hosts.flatMap((host) => Object.keys(host.labels ?? {})))]}
              value={dropped}
              onChange={setDropped}
            />
          </>
        )}
        {verb === "Move" && (
          <Select
            label="To the cluster"
            description="From then on, the counters, triggers and roles of that cluster apply."
            searchable
            data={clusters.map(({ name }) => name).filter((name) => may("admin", { cluster: name }))}
            value={cluster}
            onChange={setCluster}
          />
        )}
        {verb === "Remove" && (
          <p>Removed hosts are no longer watched. Their machines are not touched, and their samples stay.</p>
        )}
        {followed.length > 0 && (
          <p className="notice">
            The inventory of {listText(followed.map(({ name }) => name))} may undo this for the hosts that it lists.
          </p>
        )}
        {refusals.length > 0 && (
          <strong>
            Not changed:{" "}
            {listText(
              refusals.map(({ name }) => name),
              8,
            )}
          </strong>
        )}
        {refusals.slice(0, REFUSALS_SHOWN).map(({ name, error }) => (
          <Trouble key={name} error={error} />
        ))}
        <Button
          type="submit"
          size="sm"
          variant="filled"
          data-danger={verb === "Remove" || undefined}
          disabled={!isComplete}
          loading={change.isPending}
        >
          {verb}
        </Button>
      </form>
    </Modal>
  );
}
