import { Button, Modal, Select, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { type Schemas, send } from "../../api/client";
import { tryProbe } from "../../api/probes";
import { client, objects } from "../../api/queries";
import { say } from "../../app/toast";
import { probeCondition, probeFor, urlError } from "../../lib/promql/probe";
import { useNames } from "../hooks/useNames";
import { Trouble } from "../parts";

type Test = (probe: Schemas["TryCounter"]) => Promise<void>;

interface Props {
  /** The cluster that is chosen at first, if it exists. */
  cluster: unknown;
  /** What happens with the URL. The dialog says it beforehand. */
  note: string;
  onUse: (url: string, cluster: string, test: Test) => Promise<void>;
}

/** Says what checks the hosts that a job changes, and offers to give the cluster a health check. */
export function HealthOfCluster({ cluster }: { cluster: unknown }) {
  const own = useQuery(objects("cluster")).data?.find(({ name }) => name === cluster);
  return (
    <div className="small">
      <p className="quiet anywhere">
        A changed host must pass the health check of its cluster{own?.health && ` (${own.health})`}, and each of its
        probes, exporters, JVMs and servers that worked before.
      </p>
      {!own?.health && <SetHealth cluster={cluster} />}
    </div>
  );
}

/** Makes a URL the health check of a cluster. */
export function SetHealth({ cluster: first, onDone }: { cluster: unknown; onDone?: () => void }) {
  const use = async (url: string, cluster: string, test: Test) => {
    await test({ counter: probeFor(url, cluster, []).counter });
    await send("PATCH", `/api/v1/clusters/${encodeURIComponent(cluster)}`, { health: url });
    await client.invalidateQueries({ queryKey: ["cluster"] });
    say(`The health check of ${cluster} is saved.`);
    onDone?.();
  };
  const note =
    "This tests the URL on one host, and saves it as the cluster's health check. A host that fails it leaves service, and this job waits for each changed host to pass it.";
  return <UrlCheck cluster={first} note={note} onUse={use} />;
}

/** Writes the PromQL for "this URL answers", and creates the probe that it reads. */
export function WriteProbe({ cluster: first, onWrite }: { cluster: unknown; onWrite: (condition: string) => void }) {
  const counters = useQuery(objects("counter")).data;
  const use = async (url: string, cluster: string, test: Test) => {
    const { counter, isStored } = probeFor(url, cluster, counters ?? []);
    await test(isStored ? { name: counter.name, cluster } : { counter });
    if (!isStored) {
      await send("POST", "/api/v1/counters", counter);
      await client.invalidateQueries({ queryKey: ["counter"] });
      say(`The counter ${counter.name} is created.`);
    }
    onWrite(probeCondition(counter.name));
  };
  const note =
    "This tests the URL on one host, creates a counter that probes it unless there is one already, and replaces the condition.";
  return <UrlCheck cluster={first} note={note} onUse={use} />;
}

function UrlCheck(props: Props) {
  const [isOpen, setOpen] = useState(false);
  const use: Props["onUse"] = (...given) => props.onUse(...given).then(() => setOpen(false));
  return (
    <div className="small">
      <button type="button" className="linkish" onClick={() => setOpen(true)}>
        Check that a URL answers…
      </button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title="Check that a URL answers">
        <UrlForm {...props} onUse={use} />
      </Modal>
    </div>
  );
}

function UrlForm({ cluster: first, note, onUse }: Props) {
  const clusters = useNames("cluster");
  const [chosen, setChosen] = useState(first);
  const [typed, setTyped] = useState("");
  const [isChecked, setChecked] = useState(false);
  const cluster = clusters.find((name) => name === chosen) ?? null;
  const url = typed.trim();
  const write = useMutation({ mutationFn: (test: Test) => onUse(url, String(cluster), test) });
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
      <p className="quiet small">{note}</p>
      <Trouble error={write.error} />
      <div className="row">
        <Button type="submit" variant="filled" disabled={!cluster} loading={write.isPending}>
          Use this URL
        </Button>
        {/* The test also fails in a cluster that has no host yet. */}
        {write.isError && <Button onClick={() => write.mutate(async () => undefined)}>Use it anyway</Button>}
      </div>
    </form>
  );
}
