import { Button, FileButton, Select, Textarea, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { type Schemas, send } from "../../api/client";
import { createDashboard, replaceDashboard, useOwnClusters } from "../../api/dashboards";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { Head, Section, Trouble, Words } from "../../components/parts";
import { Table } from "../../components/Table";
import { nameFor, titleOf } from "../../lib/dashboards/edit";
import { dashboardPath } from "../../lib/dashboards/paths";
import type { Dashboard } from "../../lib/dashboards/types";
import { plural } from "../../lib/graphs/value";
import { CRUMBS, NoRight } from "./frame";

const TITLE = "Import from Grafana";

/** Converts a dashboard of Grafana, and shows what is left out before it is saved. */
export function Import() {
  const mayCreate = useMay("admin", "somewhere");
  const taken = useQuery(objects("dashboard")).data ?? [];
  const [text, setText] = useState("");
  const convert = useMutation({
    mutationFn: (json: string | File) =>
      send<Schemas["GrafanaImport"]>("POST", "/api/v1/dashboards/convert-grafana", json, {
        "content-type": "application/json",
      }),
  });
  if (!mayCreate) {
    return <NoRight title={TITLE} />;
  }
  return (
    <>
      <Head title={TITLE} crumbs={CRUMBS} />
      {convert.data ? (
        <Result converted={convert.data} taken={taken} onBack={convert.reset} />
      ) : (
        <div className="stack">
          <div className="row">
            {/* The key lets somebody choose the same file again after they have corrected it. */}
            <FileButton
              key={convert.submittedAt}
              accept=".json,application/json"
              onChange={(file) => file && convert.mutate(file)}
            >
              {(props) => (
                <Button {...props} size="sm">
                  Choose a file
                </Button>
              )}
            </FileButton>
            <span className="quiet">
              Export the dashboard from Grafana as JSON. You see what is left out before anything is saved.
            </span>
          </div>
          <Textarea
            label="Or paste its JSON"
            rows={12}
            spellCheck={false}
            styles={{ input: { fontFamily: "var(--mono)" } }}
            value={text}
            onChange={(event) => setText(event.target.value)}
          />
          {convert.error && <Trouble error={convert.error} />}
          <p>
            <Button
              size="sm"
              variant="filled"
              disabled={!text.trim()}
              loading={convert.isPending}
              onClick={() => convert.mutate(text)}
            >
              Continue
            </Button>
          </p>
        </div>
      )}
    </>
  );
}

interface Props {
  converted: Schemas["GrafanaImport"];
  taken: Schemas["Dashboard"][];
  onBack: () => void;
}

function Result({ converted: { dashboard, panels, left_out }, taken, onBack }: Props) {
  const given = dashboard as Dashboard;
  const [title, setTitle] = useState(titleOf(given));
  const [name, setName] = useState(
    nameFor(
      given.name,
      taken.map((one) => one.name),
    ),
  );
  const clusters = useOwnClusters();
  const [chosen, setCluster] = useState<string | null>(null);
  const existing = taken.find((one) => one.name === name);
  const cluster = chosen ?? existing?.cluster ?? clusters.first;
  const navigate = useNavigate();
  const save = useMutation({
    mutationFn: (document: Dashboard) =>
      existing ? replaceDashboard(name, existing.version ?? undefined, document) : createDashboard(document),
    onSuccess: (stored) => navigate(dashboardPath(stored.name), { replace: true }),
  });
  return (
    <>
      <form
        className="card pad stack"
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate({ ...given, name, title, cluster });
        }}
      >
        <p role="status">
          It has {plural(panels, "panel")} and {plural(given.variables?.length ?? 0, "variable")}.
          {left_out.length === 0 && " Nothing is left out."}
        </p>
        <div className="bar">
          <TextInput label="Title" w={280} value={title} onChange={(event) => setTitle(event.target.value)} />
          <TextInput label="Name" w={240} required value={name} onChange={(event) => setName(event.target.value)} />
          {clusters.first && (
            <Select label="Cluster" searchable data={clusters.names} value={cluster} onChange={setCluster} />
          )}
          <Button type="submit" size="sm" variant="filled" loading={save.isPending}>
            {existing ? `Replace ${name}` : "Import"}
          </Button>
          <Button size="sm" onClick={onBack}>
            Back
          </Button>
        </div>
        {save.error && <Trouble error={save.error} />}
      </form>
      {left_out.length > 0 && (
        <Section title="Left out, or drawn in another way">
          <Table
            label="Left out"
            items={[...left_out.entries()]}
            id={([index]) => index}
            columns={[
              { title: "What", cell: ([, { what }]) => <Words text={what} /> },
              { title: "Where", cell: ([, { place }]) => <span className="quiet">{place}</span> },
            ]}
          />
        </Section>
      )}
    </>
  );
}
