import { Button, type ButtonProps, Modal, Select, Switch, TagsInput, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { type ReactNode, useState } from "react";
import { useNavigate } from "react-router";
import { api, fieldErrors, Once, type Schemas } from "../../api/client";
import { jobPlan } from "../../api/jobs";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { errorWords, NotLoaded } from "../../components/parts";
import "../../components/form/form.css";
import { useNames } from "../../components/hooks/useNames";
import { useSettled } from "../../components/hooks/useSettled";
import { useStandstill } from "../../components/hooks/useStandstill";
import { Icon } from "../../components/Icon";
import { Plan } from "../../components/jobs/Plan";
import { Trouble } from "../../components/parts";
import { onEnter } from "../../components/runs/onEnter";
import { ParameterInput } from "../../components/runs/ParameterInput";
import { StepList } from "../../components/runs/StepList";
import type { Job } from "../../lib/jobs/jobs";
import { isPaced } from "../../lib/jobs/pace";
import { type Asked, askedBy, lackOf, NOTHING, requestFor, type Start, startOf } from "../../lib/jobs/start";
import { placeOfJob } from "../../lib/plane/rights";
import { valuesOf } from "../../lib/runs/steps";
import { Narrowing } from "./Narrowing";

const OPTIONS_MAX = 200;

/** Starts a job, after it has asked for its values and shown what will run where. */
export function RunJob({ job, ...look }: { job: Job } & ButtonProps) {
  const mayRun = useMay("operator", placeOfJob(job));
  const [isOpen, setOpen] = useState(false);
  return (
    mayRun && (
      <>
        <Button
          {...look}
          aria-label={`Run ${job.name}`}
          leftSection={<Icon name="run" size={12} />}
          onClick={() => setOpen(true)}
        >
          Run
        </Button>
        <Modal
          opened={isOpen}
          onClose={() => setOpen(false)}
          title={`Run ${job.name}`}
          size="lg"
          closeOnClickOutside={false}
        >
          <StartForm job={job} onCancel={() => setOpen(false)} />
        </Modal>
      </>
    )
  );
}

interface Props {
  job: Job;
  /** The run whose values the form begins with. */
  earlier?: Schemas["Run"];
  /** If there are any, the form begins with these hosts in place of those of the earlier run. */
  only?: string[];
  onCancel: () => void;
}

/** What the form asks for depends on the job's actions and their projects. */
export function StartForm(props: Props) {
  const actions = useQuery(objects("action"));
  const projects = useQuery(objects("project"));
  if (!actions.data || !projects.data) {
    const failed = [actions, projects].find(({ isError }) => isError);
    return <NotLoaded query={failed} />;
  }
  return <Form {...props} asked={askedBy(props.job, actions.data, projects.data)} />;
}

function Form({ job, asked, earlier, only, onCancel }: Props & { asked: Asked }) {
  const navigate = useNavigate();
  const still = useStandstill();
  const [once] = useState(() => new Once());
  const [start, setStart] = useState(earlier ? startOf(earlier, asked, only) : NOTHING);
  const body = requestFor(asked, start);
  const lack = lackOf(asked, start);
  const text = JSON.stringify(body);
  const isSettled = useSettled(text) === text;
  const plan = useQuery({ ...jobPlan(job.name, body), enabled: lack === null && isSettled });
  const run = useMutation({
    mutationFn: () =>
      once.ask(body, (header) =>
        api.POST("/api/v1/jobs/{name}/run", { params: { path: { name: job.name }, header }, body }),
      ),
    onSuccess: (started) => navigate(`/runs/${started.run}`),
    // The request may contain secrets.
    gcTime: 0,
  });
  const set = (change: Partial<Start>) => {
    if (run.isError) {
      run.reset();
    }
    setStart((now) => ({ ...now, ...change }));
  };
  const before = Object.entries(earlier?.started_with?.with ?? {});
  const erased = before.flatMap(([name, value]) => (typeof value === "string" || name in start.values ? [] : name));
  const kept = valuesOf(Object.fromEntries(before.filter(([name]) => asked.kept.includes(name))));
  const error = run.error ?? plan.error;
  const errors = fieldErrors(error);
  const inputs = [
    ...asked.parameters.map(({ name }) => `/with/${name}`),
    "/cluster",
    "/node",
    "/nodes",
    "/labels",
    "/ref",
  ];
  const isAtInputs = errors.size > 0 && [...errors.keys()].every((pointer) => inputs.includes(pointer));
  return (
    <form
      className="stack"
      noValidate
      onKeyDown={onEnter}
      onSubmit={(event) => {
        event.preventDefault();
        if (lack === null && !still && !run.isPending) {
          run.mutate();
        }
      }}
    >
      <Choices job={job} asked={asked} start={start} set={set} errors={errors} />
      {erased.length > 0 && <p className="quiet small">Enter these secret values again: {erased.join(", ")}.</p>}
      {kept.length > 0 && <p className="quiet small">The earlier run had {kept.join(", ")}.</p>}
      <Narrowing start={start} set={set} errors={errors} />
      <section className="card pad stack anywhere" aria-label="Plan">
        {plan.data ? (
          <Plan job={job} plan={plan.data} isCheck={start.check} />
        ) : (
          <div>
            <StepList
              isPaced={isPaced(job)}
              steps={job.steps}
              of={{ kind: "job", name: job.name }}
              cluster={job.cluster ?? (start.cluster || "the chosen cluster")}
            />
          </div>
        )}
      </section>
      {!isAtInputs && <Trouble error={error} />}
      <div className="row">
        <Button type="submit" variant="filled" disabled={lack !== null || still !== null} loading={run.isPending}>
          Run
        </Button>
        <Button onClick={onCancel}>Cancel</Button>
        <span className="quiet small">
          {still ? `Nothing can be started without a leader: ${still.answering}.` : lack}
        </span>
      </div>
    </form>
  );
}

interface ChoicesProps {
  job: Job;
  asked: Asked;
  start: Start;
  set: (change: Partial<Start>) => void;
  /** What the API refuses, by JSON pointer. */
  errors: Map<string, string>;
}

function Choices({ job, asked, start, set, errors }: ChoicesProps) {
  const wrong = (field: string) => {
    return errorWords(errors.get(`/${field}`));
  };
  return (
    <>
      {asked.parameters.length > 0 && (
        <div className="two">
          {asked.parameters.map((one) => (
            <ParameterInput
              key={one.name}
              parameter={one}
              value={start.values[one.name] ?? ""}
              error={errors.get(`/with/${one.name}`)}
              onChange={(text) => set({ values: { ...start.values, [one.name]: text } })}
            />
          ))}
        </div>
      )}
      {(asked.cluster || asked.node || asked.ref) && (
        <div className="two">
          {asked.cluster && (
            <Place
              kind="cluster"
              value={start.cluster}
              error={wrong("cluster")}
              onChange={(cluster) => set({ cluster, node: "" })}
            />
          )}
          {asked.node && (
            <Place
              kind="node"
              cluster={job.cluster ?? start.cluster}
              value={start.node}
              error={wrong("node")}
              onChange={(node) => set({ node })}
            />
          )}
          {asked.ref && (
            <TextInput
              label="Branch, tag or commit"
              description={job.refs && `Allowed: ${job.refs.join(", ")}`}
              placeholder="the project's default"
              value={start.ref}
              error={wrong("ref")}
              onChange={(event) => set({ ref: event.currentTarget.value })}
            />
          )}
        </div>
      )}
      {asked.tags && (
        <div className="two">
          <TagsInput
            label="Only tasks with the tags"
            placeholder="Add…"
            value={start.tags}
            onChange={(tags) => set({ tags })}
          />
          <TagsInput
            label="Skip tasks with the tags"
            placeholder="Add…"
            value={start.skipTags}
            onChange={(skipTags) => set({ skipTags })}
          />
        </div>
      )}
      {asked.check && (
        <Switch
          label="Only show what would change"
          description="Steps that are not playbooks are skipped."
          checked={start.check}
          onChange={(event) => set({ check: event.currentTarget.checked })}
        />
      )}
    </>
  );
}

interface PlaceProps {
  kind: "cluster" | "node";
  /** Only its hosts are offered. */
  cluster?: string;
  value: string;
  error: ReactNode;
  onChange: (name: string) => void;
}

/** Chooses a cluster or a host. The name is typed if the person may start the job, but can't see where. */
function Place({ kind, cluster, value, error, onChange }: PlaceProps) {
  const clusters = useNames(kind === "cluster" ? kind : null);
  const nodes = useQuery({ ...objects("node"), enabled: kind === "node" }).data ?? [];
  const names =
    kind === "cluster" ? clusters : nodes.filter((one) => !cluster || one.cluster === cluster).map(({ name }) => name);
  const common = { label: kind === "node" ? "Host" : "Cluster", required: true, error };
  return names.length === 0 ? (
    <TextInput {...common} value={value} onChange={(event) => onChange(event.currentTarget.value.trim())} />
  ) : (
    <Select
      {...common}
      searchable
      placeholder="Choose…"
      limit={OPTIONS_MAX}
      data={names}
      value={value || null}
      onChange={(name) => onChange(name ?? "")}
    />
  );
}
