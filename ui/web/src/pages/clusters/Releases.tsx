import { Button, Modal } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { releases } from "../../api/releases";
import { useRights } from "../../api/rights";
import "../../components/form/form.css";
import { RunLinks } from "../../components/jobs/RunLinks";
import { Badge, Empty, Loaded, When, Words } from "../../components/parts";
import { Outcome } from "../../components/runs/Outcome";
import { type Column, Table } from "../../components/Table";
import type { Job } from "../../lib/jobs/jobs";
import { releaseValues, sourceText } from "../../lib/jobs/releases";
import { jobPath } from "../../lib/navigation/paths";
import { placeOfJob } from "../../lib/plane/rights";
import { withOutcome } from "../../lib/tone";
import { PromoteForm, RollbackForm } from "./ReleaseForms";

type Entry = Schemas["ReleaseEntry"];
type Dialog = { type: "rollback"; to?: number } | { type: "promote"; entry: Entry; job: Job };

const COLUMNS: Column<Entry>[] = [
  { title: "Release", tight: true, cell: ({ number, run }) => <Link to={`/runs/${run}`}>{number}</Link> },
  { title: "State", tight: true, cell: (entry) => <State entry={entry} /> },
  { title: "Job", cell: ({ job }) => <Link to={jobPath(job)}>{job}</Link> },
  { title: "Values", cell: (entry) => <Values entry={entry} /> },
  {
    title: "Hosts",
    number: true,
    cell: ({ hosts, unconfirmed }) => (unconfirmed > 0 ? `${hosts} (+${unconfirmed} unconfirmed)` : hosts),
  },
  { title: "Started by", minor: true, cell: ({ by }) => by ?? "–" },
  { title: "When", tight: true, cell: ({ at }) => <When at={at} /> },
];

/** The releases of a cluster, with the buttons that install an earlier one. */
export function Releases({ name }: { name: string }) {
  const query = useQuery(releases(name));
  const may = useRights();
  const jobs = useQuery(objects("job")).data?.filter((job) => may("operator", placeOfJob(job))) ?? [];
  const [dialog, setDialog] = useState<Dialog | null>(null);
  const close = () => setDialog(null);
  const buttons: Column<Entry> = {
    title: "Actions",
    tight: true,
    cell: (entry) => {
      const job = jobs.find(({ name }) => name === entry.job);
      return job && <RowButtons entry={entry} job={job} isNewest={entry === query.data?.[0]} onOpen={setDialog} />;
    },
  };
  if (query.data?.length === 0) {
    return (
      <Empty title={`${name} has no releases yet.`}>
        Runs of <Link to="/jobs">jobs</Link> that are marked as a release appear here.
      </Empty>
    );
  }
  const mayStart = query.data?.some((entry) => jobs.some((job) => job.name === entry.job));
  return (
    <>
      {mayStart && (
        <div className="row">
          <Button onClick={() => setDialog({ type: "rollback" })}>Roll back</Button>
        </div>
      )}
      <Loaded query={query}>
        {(entries) => (
          <Table
            label="Releases"
            items={entries}
            id={({ number }) => number}
            columns={mayStart ? [...COLUMNS, buttons] : COLUMNS}
          />
        )}
      </Loaded>
      <Modal
        opened={dialog !== null}
        onClose={close}
        title={dialog?.type === "promote" ? `Promote from ${name}` : `Roll back ${name}`}
        size="lg"
      >
        {dialog?.type === "rollback" && <RollbackForm cluster={name} to={dialog.to} onCancel={close} />}
        {dialog?.type === "promote" && (
          <PromoteForm from={name} entry={dialog.entry} job={dialog.job} onCancel={close} />
        )}
      </Modal>
    </>
  );
}

/** The outcome of a failed or cancelled release includes its state. That of any other is about its run, and stands below. */
function State({ entry: { state, outcome } }: { entry: Entry }) {
  if (!outcome || state === "failed" || state === "cancelled") {
    return <Outcome state={state} outcome={outcome} />;
  }
  return (
    <>
      <Badge state={withOutcome(state, outcome)} text={state} />
      <div style={{ marginTop: 4 }}>
        <Outcome state="warning" outcome={outcome} />
      </div>
    </>
  );
}

function Values({ entry }: { entry: Entry }) {
  const { source, missing = [], unrecorded = [], open_runs: openRuns = [] } = entry;
  return (
    <>
      <span className="anywhere">{releaseValues(entry) || "–"}</span>
      {source && <span className="quiet"> · {sourceText(source)}</span>}
      {openRuns.length > 0 && (
        <p>
          Under way: <RunLinks ids={openRuns} />
        </p>
      )}
      {unrecorded.length > 0 && (
        <p className="quiet small">
          <Words text={`Not recorded, so a rollback works only until this changes: ${unrecorded.join(", ")}.`} />
        </p>
      )}
      {missing.length > 0 && (
        <p className="field-error">
          <Words text={`It has lost ${missing.join(", ")}.`} />
        </p>
      )}
    </>
  );
}

interface RowProps {
  entry: Entry;
  job: Job;
  isNewest: boolean;
  onOpen: (dialog: Dialog) => void;
}

function RowButtons({ entry, job, isNewest, onOpen }: RowProps) {
  const { number, state, unconfirmed } = entry;
  // A hotfix of another job can overwrite a release that is still wanted.
  const mayBeOverwritten = state === "wanted" && (!isNewest || unconfirmed > 0);
  return (
    <div className="row tight">
      {(state === "superseded" || mayBeOverwritten) && (
        <Button size="compact-sm" fz="xs" onClick={() => onOpen({ type: "rollback", to: number })}>
          Roll back to {number}
        </Button>
      )}
      {state === "wanted" && !job.cluster && (
        <Button size="compact-sm" fz="xs" onClick={() => onOpen({ type: "promote", entry, job })}>
          Promote {number}
        </Button>
      )}
    </div>
  );
}
