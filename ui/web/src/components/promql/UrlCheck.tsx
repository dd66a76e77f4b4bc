import { Button, Modal, Select, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { send } from "../../api/client";
import { tryProbe } from "../../api/probes";
import { client, objects } from "../../api/queries";
import { say } from "../../app/toast";
import { probeCondition, probeFor, urlError } from "../../lib/promql/probe";
import { useNames } from "../hooks/useNames";
import { Trouble } from "../parts";

interface Props {
  /** The cluster that is chosen at first, if it exists. */
  cluster: unknown;
  /** A health check selects the hosts whose probe fails (0). The check of a release needs it to succeed (1). */
  success: 0 | 1;
  /** What else changes in the form. The dialog says it before it happens. */
  note?: ReactNode;
  onWrite: (condition: string) => void;
}

/** Writes the PromQL for "this URL answers", and creates the probe that it reads. */
export function UrlCheck(props: Props) {
  const [isOpen, setOpen] = useState(false);
  const write = (condition: string) => {
    setOpen(false);
    props.onWrite(condition);
  };
  return (
    <div className="small">
      <button type="button" className="linkish" onClick={() => setOpen(true)}>
        Check that a URL answers…
      </button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title="Check that a URL answers">
        <UrlForm {...props} onWrite={write} />
      </Modal>
    </div>
  );
}

function UrlForm({ cluster: first, success, note, onWrite }: Props) {
  const clusters = useNames("cluster");
  const counters = useQuery(objects("counter")).data;
  const [chosen, setChosen] = useState(first);
  const [typed, setTyped] = useState("");
  const [isChecked, setChecked] = useState(false);
  const cluster = clusters.find((name) => name === chosen) ?? null;
  const url = typed.trim();
  const write = useMutation({
    mutationFn: async (test: typeof tryProbe | null) => {
      const { counter, isStored } = probeFor(url, String(cluster), counters ?? []);
      await test?.(isStored ? { name: counter.name, cluster } : { counter });
      if (!isStored) {
        await send("POST", "/api/v1/counters", counter);
        await client.invalidateQueries({ queryKey: ["counter"] });
        say(`The counter ${counter.name} is created.`);
      }
      onWrite(probeCondition(counter.name, success));
    },
  });
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        // React would pass the event on to the form that opened the dialog, which would be saved as well.
        event.stopPropagation();
        setChecked(true);
        if (cluster && !urlError(url)) {
          write.mutate(tryProbe);
        }
      }}
    >
      <TextInput
        data-autofocus
        label="URL"
        description="A URL with localhost is requested through each host's SSH connection. With {host}, a peer requests it at each host's address. The status must be 2xx."
        placeholder="http://localhost:8080/health"
        value={typed}
        error={isChecked && urlError(url)}
        readOnly={write.isPending}
        onChange={(event) => {
          setTyped(event.currentTarget.value);
          write.reset();
        }}
      />
      <Select
        label="On the hosts of"
        placeholder="Choose a cluster"
        searchable
        data={clusters}
        value={cluster}
        readOnly={write.isPending}
        onChange={(name) => {
          setChosen(name);
          write.reset();
        }}
      />
      <p className="quiet small">
        This tests the URL on one host, creates a counter that probes it unless there is one already, and replaces the
        condition.
      </p>
      {note}
      <Trouble error={write.error} />
      <div className="row">
        <Button type="submit" variant="filled" disabled={!cluster} loading={write.isPending}>
          Use this URL
        </Button>
        {/* The test also fails in a cluster that has no host yet. */}
        {write.isError && <Button onClick={() => write.mutate(null)}>Use it anyway</Button>}
      </div>
    </form>
  );
}
