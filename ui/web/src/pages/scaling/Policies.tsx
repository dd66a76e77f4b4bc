import { Button } from "@mantine/core";
import { useQueries, useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { scaling } from "../../api/scaling";
import { useNow } from "../../app/prefs";
import { Icon } from "../../components/Icon";
import { Badge, Empty, Head, Loaded, Words } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { type Column, Table } from "../../components/Table";
import { explanationText, type Scaling, stateOf } from "../../lib/fleet/scaling";
import { SET_UP_SCALING, scalingPath } from "../../lib/navigation/paths";

/** The clusters that have a scaling policy, and how each is doing. */
export function Policies() {
  const query = useQuery(objects("scaling-policy"));
  const policies = query.data ?? [];
  const states = useQueries({
    // The values that the rules measure change without an event.
    queries: policies.map(({ cluster }) => ({ ...scaling(cluster), refetchInterval: 15_000 })),
  });
  const maySetUp = useMay("admin");
  // A machine becomes blocked by waiting, which changes no answer.
  useNow(10_000);
  const rows = policies.map((policy, at) => ({ policy, now: states[at]?.data, error: states[at]?.error }));
  const setUp = (
    <Button variant="filled" component={Link} to={SET_UP_SCALING} leftSection={<Icon name="plus" size={14} />}>
      Set up scaling
    </Button>
  );
  return (
    <>
      <Head title="Scaling" actions={maySetUp && setUp} />
      <Loaded query={query}>
        {() =>
          rows.length === 0 ? (
            <Empty title="No cluster scales yet.">
              A cluster can grow and shrink with its load: on standby hosts, on EC2, or on machines that your scripts
              make.
            </Empty>
          ) : (
            <>
              <Table label="Scaling" items={rows} id={({ policy }) => policy.name} columns={COLUMNS} />
              <p className="quiet">
                Failed scaling notifies <Notified notify={undefined} />
              </p>
            </>
          )
        }
      </Loaded>
    </>
  );
}

interface Row {
  policy: Schemas["ScalingPolicy"];
  /** `undefined` until it is read. */
  now: Scaling | undefined;
  error: Error | null | undefined;
}

const COLUMNS: Column<Row>[] = [
  {
    title: "Cluster",
    tight: true,
    sort: ({ policy }) => policy.cluster,
    cell: ({ policy: { cluster } }) => <Link to={scalingPath(cluster)}>{cluster}</Link>,
  },
  { title: "State", tight: true, cell: ({ now }) => now && <Badge {...stateOf(now)} /> },
  { title: "In service", number: true, tight: true, sort: ({ now }) => now?.actual, cell: ({ now }) => now?.actual },
  { title: "Desired", number: true, tight: true, sort: ({ now }) => now?.desired, cell: ({ now }) => now?.desired },
  {
    title: "Limits",
    tight: true,
    minor: true,
    cell: ({ now, policy }) => `${now?.min ?? policy.min} to ${now?.max ?? policy.max}`,
  },
  {
    title: "Now",
    cell: ({ now, error }) => (
      <span className="prose">
        <Words text={now ? explanationText(now, Date.now()) : (error?.message ?? "…")} />{" "}
        {typeof now?.failed_run === "number" && <Link to={`/runs/${now.failed_run}`}>Show run {now.failed_run}</Link>}
      </span>
    ),
  },
  {
    title: "Policy",
    tight: true,
    minor: true,
    cell: ({ policy: { name } }) => <Link to={`/admin/scaling-policies/${encodeURIComponent(name)}`}>{name}</Link>,
  },
];
