import { Button, Switch } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { actionStates } from "../../api/actions";
import { deliveryTroubles } from "../../api/deliveries";
import type { Document } from "../../api/kinds";
import { objects, settings, tasks } from "../../api/queries";
import { useMay } from "../../api/rights";
import { Badge, When, Words } from "../../components/parts";
import { Tested } from "../../components/receivers/Delivery";
import { useTestMessage } from "../../components/receivers/useTestMessage";
import type { Column } from "../../components/Table";
import { countText, plural } from "../../lib/graphs/value";
import { SERVICES, serviceOf } from "../../lib/receivers/services";
import { usersOf } from "../../lib/receivers/users";
import { Change } from "./Change";
import { Route } from "./Route";
import { useDefault } from "./useDefault";

const USERS_SHOWN = 4;

export const RECEIVER_COLUMNS: Column<Document>[] = [
  {
    title: "Receiver",
    sort: ({ name }) => name,
    cell: (action) => (
      <>
        {action.name} <span className="tag">{SERVICES[serviceOf(action)].title}</span>
      </>
    ),
  },
  { title: "Last message", cell: ({ name }) => <Health name={name} /> },
  { title: "Used by", minor: true, cell: ({ name }) => <Users name={name} /> },
  { title: "Alerts", minor: true, cell: ({ name }) => <Route name={name} /> },
  { title: "Default", minor: true, tight: true, cell: ({ name }) => <Default name={name} /> },
  { title: "Manage", minor: true, tight: true, cell: (action) => <Buttons action={action} /> },
];

function Buttons({ action }: { action: Document }) {
  const { name } = action;
  const test = useTestMessage();
  const mayTest = useMay("operator");
  const mayChange = useMay("admin");
  return (
    <div className="receiver-buttons">
      <div className="row">
        {mayTest && (
          <Button aria-label={`Test ${name}`} loading={test.isPending} onClick={() => test.mutate(name)}>
            Test
          </Button>
        )}
        {mayChange && <Change action={action} onEdit={test.reset} />}
      </div>
      <Tested test={test} />
    </div>
  );
}

function Users({ name }: { name: string }) {
  const { notify: usual, heartbeat } = useQuery(settings).data ?? {};
  const triggers = useQuery(objects("trigger")).data;
  const schedules = useQuery(objects("schedule")).data;
  const jobs = useQuery(objects("job")).data ?? [];
  const [showsAll, setShowsAll] = useState(false);
  if (!usual || !triggers || !schedules) {
    return null;
  }
  const links = [
    ...usersOf(name, triggers, usual).map((one) => ({ text: one.name, to: `/triggers/${one.name}` })),
    ...usersOf(name, schedules, usual).map((one) => ({ text: one.name, to: `/schedules/${one.name}` })),
    ...usersOf(name, jobs, usual).map((one) => ({ text: one.name, to: `/jobs/${one.name}` })),
  ];
  const shown = showsAll ? links : links.slice(0, USERS_SHOWN);
  return (
    <p className="quiet small prose">
      {heartbeat === name
        ? `the heartbeat${links.length > 0 ? ", " : ""}`
        : links.length === 0 && (usual.includes(name) ? "scaling, and rscaler itself" : "no trigger, schedule or job")}
      {shown.map(({ text, to }, at) => (
        <span key={to}>
          {at > 0 && ", "}
          <Link to={to}>{text}</Link>
        </span>
      ))}{" "}
      {shown.length < links.length && (
        <button type="button" className="linkish" onClick={() => setShowsAll(true)}>
          and {links.length - shown.length} more
        </button>
      )}
    </p>
  );
}

function Health({ name }: { name: string }) {
  const troubles = useQuery(deliveryTroubles);
  const states = useQuery(actionStates);
  const trouble = troubles.data?.find(({ action }) => action === name);
  const state = states.data?.find((one) => one.name === name);
  if (trouble) {
    return (
      <>
        <Badge state="failed" text="not delivered" />{" "}
        <span className="quiet small">
          since <When at={trouble.since} as="moment" />
          {trouble.waiting > 0 && ` · ${plural(trouble.waiting, "message waits", "messages wait")}`}
        </span>
        <p className="small">
          <Words text={trouble.reason} />
        </p>
      </>
    );
  }
  if (!troubles.data || !states.data) {
    return troubles.isError || states.isError ? <Badge state="unknown" text="health not known" /> : "…";
  }
  if (!state?.last_run) {
    return <Badge state="waiting" text="no message yet" />;
  }
  const { id, state: last, created } = state.last_run;
  return (
    <Link to={`/runs/${id}`}>
      <Badge
        state={last}
        text={last === "succeeded" ? "delivered" : last === "running" ? "sending" : "not delivered"}
      />{" "}
      <span className="quiet small">
        <When at={created} /> · {countText(state.succeeded)} of {countText(state.runs)} arrived
      </span>
      {last === "failed" && <Refusal run={id} />}
    </Link>
  );
}

function Refusal({ run }: { run: number }) {
  const reason = useQuery(tasks({ run: String(run) }, 1)).data?.items[0]?.reason;
  return (
    reason && (
      <p className="small">
        <Words text={reason} />
      </p>
    )
  );
}

function Default({ name }: { name: string }) {
  const mayChange = useMay("admin");
  const isDefault = useQuery(settings).data?.notify?.includes(name) ?? false;
  const change = useDefault(name);
  return (
    <Switch
      aria-label={`Notify ${name} by default`}
      disabled={!mayChange}
      checked={change.isPending ? change.variables : isDefault}
      onChange={(event) => change.mutate(event.currentTarget.checked)}
    />
  );
}
