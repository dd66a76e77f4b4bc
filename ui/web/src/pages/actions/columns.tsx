import { Button } from "@mantine/core";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { Icon } from "../../components/Icon";
import { Meter } from "../../components/parts";
import { LastRun } from "../../components/runs/LastRun";
import type { Column } from "../../components/Table";
import { type Action, actionPath, successRate } from "../../lib/runs/actions";
import { tookText } from "../../lib/runs/runs";
import "./Actions.css";

interface Row {
  action: Action;
  state: Schemas["ActionState"] | undefined;
  /** Whether the states are read. Until then, an action without one may have run. */
  isRead: boolean;
}

export const COLUMNS: Column<Row>[] = [
  {
    title: "Action",
    sort: ({ action }) => action.name,
    cell: ({ action: { name, description } }) => (
      <>
        <Link to={actionPath(name)}>{name}</Link>
        {description && <div className="desc">{description}</div>}
      </>
    ),
  },
  {
    title: "Type",
    minor: true,
    cell: ({ action }) => <span className="quiet">{action.type}</span>,
  },
  {
    title: "Last run",
    downFirst: true,
    sort: ({ state }) => state?.last_run?.id ?? 0,
    cell: ({ state, isRead }) => (isRead ? <LastRun run={state?.last_run} /> : "…"),
  },
  {
    title: "Success rate",
    minor: true,
    sort: ({ state }) => (state ? successRate(state) : null),
    cell: ({ state }) => state && <Rate state={state} />,
  },
  {
    title: "Median duration",
    minor: true,
    downFirst: true,
    number: true,
    sort: ({ state }) => state?.median_ms ?? null,
    cell: ({ state }) => typeof state?.median_ms === "number" && tookText(state.median_ms),
  },
];

export const RUN_COLUMN: Column<Row> = {
  title: "",
  tight: true,
  cell: ({ action: { name } }) => (
    <Button
      component={Link}
      to={`/run?action=${encodeURIComponent(name)}`}
      size="compact-sm"
      fz="xs"
      aria-label={`Run ${name}`}
      leftSection={<Icon name="run" size={12} />}
    >
      Run
    </Button>
  ),
};

function Rate({ state }: { state: Schemas["ActionState"] }) {
  const rate = successRate(state);
  return (
    rate !== null && (
      <span className="action-rate num">
        <span aria-hidden="true">
          <Meter part={1} bad={1 - rate / 100} tone="ok" label="Success rate" />
        </span>
        {rate} % <span className="quiet">of {state.succeeded + state.failed}</span>
      </span>
    )
  );
}
