import { Button, Checkbox } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { acceptSuggestions, suggestions } from "../../api/suggestions";
import { Loaded, Trouble, Words } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { NotifyInput } from "../../components/receivers/NotifyInput";
import { plural } from "../../lib/graphs/value";
import { onlyCluster } from "../../lib/triggers/clusters";
import type { Trigger } from "../../lib/triggers/triggers";
import "./setup.css";

/** Offers the suggested triggers that a cluster lacks, and a receiver for them. */
export function Suggested({ cluster, onlyJvms = false }: { cluster: string; onlyJvms?: boolean }) {
  const query = useQuery(suggestions(cluster));
  const [chosen, setChosen] = useState<string[]>();
  const [explains, setExplains] = useState(false);
  const [notify, setNotify] = useState<string[]>();
  // Without their counters, the triggers would have nothing to watch.
  const countersFor = (ids: string[]) => ids.map((id) => (id.startsWith("jvm-") ? "jvm" : "linux"));
  const create = useMutation({
    mutationFn: (ids: string[]) => acceptSuggestions(cluster, [...countersFor(ids), ...ids], notify),
  });
  if (create.isSuccess) {
    return (
      <p className="card pad" role="status">
        <span className="dot tone-ok" />{" "}
        <Link className="link" to="/triggers">
          {plural(create.variables.length, "trigger")}
        </Link>{" "}
        created. Messages go to <Notified notify={notify} />
      </p>
    );
  }
  const lacking = query.data?.filter(({ present, pack }) => !present && !pack) ?? [];
  const offered = lacking
    .filter(({ documents }) => (documents as { kind?: string }[]).some(({ kind }) => kind === "trigger"))
    .filter(({ id }) => !onlyJvms || id.startsWith("jvm-"));
  const wanted = chosen ?? offered.map(({ id }) => id);
  const collected = lacking
    .filter(({ id }) => countersFor(wanted).some((counter) => counter === id))
    .map(({ id }) => (id === "jvm" ? "JVMs" : "Linux"));
  if (offered.length === 0) {
    return <Loaded query={query}>{() => null}</Loaded>;
  }
  const isForAll = offered.every(({ documents }) => documents.every((one) => !onlyCluster(one as Trigger)));
  return (
    <section className="card pad columns" aria-label="Suggested triggers">
      <div className="stack">
        <strong>
          Get notified if a {onlyJvms ? "JVM" : "host"} of {isForAll ? "any cluster" : `cluster ${cluster}`} has a
          problem
        </strong>
        <Checkbox.Group value={wanted} onChange={setChosen}>
          <div className="suggested">
            {offered.map(({ id, title, description }) => (
              <Checkbox key={id} value={id} label={title} description={explains && <Words text={description} />} />
            ))}
          </div>
        </Checkbox.Group>
        <p className="small">
          <button type="button" className="linkish" aria-expanded={explains} onClick={() => setExplains(!explains)}>
            When each of them fires
          </button>
        </p>
      </div>
      <div className="stack">
        <NotifyInput value={notify} onChange={setNotify} />
        <Trouble error={create.error} />
        <div className="row" style={{ marginTop: "auto" }}>
          <Button
            variant="filled"
            disabled={wanted.length === 0}
            loading={create.isPending}
            onClick={() => create.mutate(wanted)}
          >
            Create {plural(wanted.length, "trigger")}
          </Button>
          {collected.length > 0 && (
            <span className="quiet small">This also collects the metrics of {collected.join(" and ")}.</span>
          )}
        </div>
      </div>
    </section>
  );
}
