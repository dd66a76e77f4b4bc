import { Button, Checkbox, FileButton, Select, Textarea, TextInput } from "@mantine/core";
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
import { pathWith } from "../../lib/navigation/paths";
import { CRUMBS, NoRight } from "./frame";

const TITLE = "Import from Grafana";

/** `jobs` are pairs such as `node=linux`. */
function converted(json: string | File, jobs: string[] = []) {
  const path = pathWith("/api/v1/dashboards/convert-grafana", { jobs: jobs.join() });
  return send<Schemas["GrafanaImport"]>("POST", path, json, {
    "content-type": "application/json",
  });
}

/** Converts a dashboard of Grafana, and shows what is left out before it is saved. */
export function Import() {
  const mayCreate = useMay("admin", "somewhere");
  const taken = useQuery(objects("dashboard")).data ?? [];
  const [text, setText] = useState("");
  // A file is read once. The browser would refuse to send it again after it has changed.
  const convert = useMutation({
    mutationFn: async (given: string | File) => {
      const source = typeof given === "string" ? given : new File([await given.arrayBuffer()], given.name);
      return { source, result: await converted(source) };
    },
  });
  if (!mayCreate) {
    return <NoRight title={TITLE} />;
  }
  return (
    <>
      <Head title={TITLE} crumbs={CRUMBS} />
      {convert.data ? (
        <Result {...convert.data} taken={taken} onBack={convert.reset} />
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
          <Trouble error={convert.error} />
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
  source: string | File;
  result: Schemas["GrafanaImport"];
  taken: Schemas["Dashboard"][];
  onBack: () => void;
}

function Result({ source, result, taken, onBack }: Props) {
  const { dashboard, panels, left_out, jobs = [], without_samples = [] } = result;
  // The API takes pairs with commas between them.
  const offers = jobs.filter(({ asked, stored }) => stored && !/[,=]/.test(asked + stored));
  const pairOf = ({ asked, stored }: (typeof jobs)[number]) => `${asked}=${stored}`;
  const [replaced, setReplaced] = useState(offers.map(pairOf));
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
    mutationFn: async () => {
      const content = replaced.length > 0 ? ((await converted(source, replaced)).dashboard as Dashboard) : given;
      const document = { ...content, name, title, cluster };
      return existing ? replaceDashboard(name, existing.version ?? undefined, document) : createDashboard(document);
    },
    onSuccess: (stored) => navigate(dashboardPath(stored.name), { replace: true }),
  });
  return (
    <>
      <form
        className="card pad stack"
        onSubmit={(event) => {
          event.preventDefault();
          save.mutate();
        }}
      >
        <p role="status">
          It has {plural(panels, "panel")} and {plural(given.variables?.length ?? 0, "variable")}.
          {left_out.length === 0 && " Nothing is left out."}
        </p>
        <Checkbox.Group value={replaced} onChange={setReplaced} hidden={offers.length === 0}>
          {offers.map((job) => (
            <Checkbox
              key={job.asked}
              mb="xs"
              value={pairOf(job)}
              label={<Words text={`Read the job \`${job.stored}\` in place of \`${job.asked}\``} />}
              description="No series has the job that the dashboard asks for. This job has its metrics."
            />
          ))}
        </Checkbox.Group>
        {jobs
          .filter((job) => !offers.includes(job))
          .map(({ asked }) => (
            <p key={asked} className="quiet">
              <Words
                text={`The dashboard asks for the job \`${asked}\`, which has no series. Give the counter of these metrics that name.`}
              />
            </p>
          ))}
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
        <Trouble error={save.error} />
      </form>
      <Notes title="Panels that lack series" label="Without samples" notes={without_samples} />
      <Notes title="Left out, or drawn in another way" label="Left out" notes={left_out} />
    </>
  );
}

function Notes({ title, label, notes }: { title: string; label: string; notes: Schemas["LeftOut"][] }) {
  return (
    notes.length > 0 && (
      <Section title={title}>
        <Table
          label={label}
          items={[...notes.entries()]}
          id={([index]) => index}
          columns={[
            { title: "What", cell: ([, { what }]) => <Words text={what} /> },
            { title: "Where", cell: ([, { place }]) => <span className="quiet">{place}</span> },
          ]}
        />
      </Section>
    )
  );
}
