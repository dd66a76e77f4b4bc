import { ActionIcon, Button, Menu } from "@mantine/core";
import { useQueries } from "@tanstack/react-query";
import { lazy, type ReactNode, Suspense, useState } from "react";
import { Link } from "react-router";
import { rateInterval } from "../../api/promql";
import { useMay } from "../../api/rights";
import { patched } from "../../lib/dashboards/edit";
import type { Panel } from "../../lib/dashboards/types";
import { type Range, resolve } from "../../lib/graphs/range";
import type { Stack } from "../../lib/graphs/stack";
import { explorePath, type Query } from "../../lib/promql/address";
import { letterOf } from "../../lib/promql/names";
import { forTrigger } from "../../lib/promql/timing";
import { alertPath } from "../../lib/triggers/alertPath";
import { Icon } from "../Icon";

const AddToDashboard = lazy(async () => ({ default: (await import("../dashboard/AddToDashboard")).AddToDashboard }));

interface Props {
  title: string;
  queries: readonly Query[];
  unit?: string | null | undefined;
  range: Range;
  stack?: Stack | null | undefined;
  cluster?: string | null | undefined;
  /** A new trigger watches this counter instead of the query. */
  counter?: string | undefined;
  /** How often the series of the queries have samples, in ms. By default the peer has told that with their results. */
  interval?: number | undefined;
  /** What is added to a dashboard. By default a graph of the queries. */
  panel?: Panel | undefined;
}

/** What can be done with a graph. `children` are further items. */
export function GraphMenu({ children, ...props }: Props & { children?: ReactNode }) {
  const { title, queries, unit, range, stack = props.panel?.stack } = props;
  const { mayChange, alerts, add, dialog } = useActions(props);
  const explored = { queries, unit, range, stack };
  return (
    <>
      <Menu position="bottom-end" withinPortal>
        <Menu.Target>
          <ActionIcon size={24} className="graph-menu" aria-label={`Menu of ${title}`}>
            <Icon name="more" />
          </ActionIcon>
        </Menu.Target>
        <Menu.Dropdown className="graph-items">
          {alerts.length > 0 && (
            <>
              <Menu.Item component={Link} to={explorePath(explored)} leftSection={<Icon name="monitor" size={14} />}>
                Explore
              </Menu.Item>
              <Menu.Item
                component={Link}
                to={explorePath({ ...explored, compare: "1d" })}
                leftSection={<Icon name="schedule" size={14} />}
              >
                Compare with a day ago
              </Menu.Item>
            </>
          )}
          {mayChange && (
            <>
              <AlertItems alerts={alerts} />
              <Menu.Item onClick={add} leftSection={<Icon name="dashboard" size={14} />}>
                Add to dashboard
              </Menu.Item>
            </>
          )}
          {children}
        </Menu.Dropdown>
      </Menu>
      {dialog}
    </>
  );
}

/** The main items of the menu as buttons, for the only graph of a page. */
export function GraphButtons(props: Props) {
  const { mayChange, alerts, add, dialog } = useActions(props);
  const [first, second] = alerts;
  const alert = { leftSection: <Icon name="bell" size={14} />, children: "Alert on this" };
  if (!mayChange || !first) {
    return null;
  }
  return (
    <>
      {second ? (
        <Menu position="bottom-end" withinPortal>
          <Menu.Target>
            <Button {...alert} />
          </Menu.Target>
          <Menu.Dropdown className="graph-items">
            <AlertItems alerts={alerts} />
          </Menu.Dropdown>
        </Menu>
      ) : (
        <Button component={Link} to={first.to} {...alert} />
      )}
      <Button leftSection={<Icon name="dashboard" size={14} />} onClick={add}>
        Add to dashboard
      </Button>
      {dialog}
    </>
  );
}

function AlertItems({ alerts }: { alerts: { name: string; to: string }[] }) {
  return alerts.map(({ name, to }) => (
    <Menu.Item key={name + to} component={Link} to={to} leftSection={<Icon name="bell" size={14} />}>
      <div className="cut">Alert on {alerts.length > 1 ? name : "this"}</div>
    </Menu.Item>
  ));
}

function useActions({ title, queries, unit, range, stack, cluster, counter, interval, panel }: Props) {
  const mayChange = useMay("admin", cluster ? { cluster } : "somewhere");
  const [isAdding, setAdding] = useState(false);
  const intervals = useQueries({ queries: queries.map(({ expr }) => rateInterval(expr)) });
  const times = resolve(range, Date.now());
  const alerts = queries.flatMap(({ expr, legend }, at) => {
    const query = forTrigger(expr, times.to - times.from, interval ?? intervals[at]?.data);
    const to = alertPath(counter ? { counter, cluster } : { query, unit, cluster });
    const words = legend?.replace(/\{\{[^{}]*\}\}/g, "").trim();
    const name = words ? `“${words}”` : `${letterOf(at)}: ${expr}`;
    return expr.trim() ? [{ name, to }] : [];
  });
  const graph = patched<Panel>(
    { type: "graph", title },
    {
      queries: queries
        .filter(({ expr }) => expr.trim())
        .map(({ expr, legend }) => (legend ? { expr, legend } : { expr })),
      unit: unit ?? undefined,
      stack: stack ?? undefined,
    },
  );
  const dialog = isAdding && (
    <Suspense>
      <AddToDashboard opened panel={panel ?? graph} range={range} onClose={() => setAdding(false)} />
    </Suspense>
  );
  return { mayChange, alerts, add: () => setAdding(true), dialog };
}
