import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import { client, objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { type Service, servicesOn, setIgnored } from "../../api/services";
import { sayProblem } from "../../app/toast";
import { ServiceFixes } from "../../components/fixes/ServiceFixes";
import { Badge, Words } from "../../components/parts";
import { dashboardPath, parameterOf } from "../../lib/dashboards/paths";
import { type Range, searchOf } from "../../lib/graphs/range";
import { jvmPath, pathWith } from "../../lib/navigation/paths";
import "./ServiceRow.css";

/** What each state says about two questions: does the server work, and can rscaler read it? The first word chooses the colour. */
const ANSWERS: Record<Service["state"], [colour: string, works: string, reading: string]> = {
  up: ["ok", "works", ""],
  partial: ["ok", "works", "read in part"],
  down: ["failed", "down", ""],
  unreadable: ["warning", "unknown", "can't be read"],
  unknown: ["warning", "unknown", "not read now"],
  found: ["found", "unknown", "not watched"],
  pending: ["waiting", "unknown", "not read yet"],
  ignored: ["ignored", "ignored", ""],
};

/** The name of a service, and the page with its graphs. */
function usePlace({ pack, server, counter, node, cluster }: Service) {
  const dashboard = useQuery(objects("dashboard")).data?.find((one) => one.labels?.["pack"] === pack);
  if (pack === "jvm" && server) {
    return { name: server, detail: "JVM", to: jvmPath({ node, jvm: server }) };
  }
  const values = Object.entries({ node, cluster }).flatMap(([label, value]) =>
    (dashboard?.variables ?? []).filter((one) => one.label === label).map((one) => [parameterOf(one.name), value]),
  );
  const to = dashboard
    ? `${dashboardPath(dashboard.name)}?${new URLSearchParams(values)}`
    : pathWith("/monitor", { node, counter: counter ?? pack });
  return { name: dashboard?.title || pack, detail: server ?? "", to };
}

/** A server or a JVM on one host, with a button for each fix that the person may use. */
export function ServiceRow({ service, range }: { service: Service; range: Range }) {
  const { node, cluster, state, temporary, reason } = service;
  const mayEdit = useMay("admin", { cluster });
  const ignore = useMutation({
    mutationFn: () => setIgnored(service, state !== "ignored"),
    onSuccess: () => client.invalidateQueries(servicesOn(node)),
    onError: sayProblem,
  });
  const [colour, works, reading] = ANSWERS[state];
  const badge = (
    <>
      <Badge state={colour} text={works} />
      <span className="quiet small">{state === "up" && temporary ? "no alert yet if it stops" : reading}</span>
    </>
  );
  return (
    <Row {...usePlace(service)} range={range} badge={badge} reason={reason}>
      <ServiceFixes service={service} />
      {mayEdit && (
        <Button size="xs" variant="subtle" disabled={ignore.isPending} onClick={() => ignore.mutate()}>
          {state === "ignored" ? "Watch" : "Ignore"}
        </Button>
      )}
    </Row>
  );
}

interface RowProps {
  name: string;
  detail: string;
  to: string;
  range: Range;
  badge: ReactNode;
  reason: string | null | undefined;
  children?: ReactNode;
}

export function Row({ name, detail, to, range, badge, reason, children }: RowProps) {
  return (
    <div className="host-service">
      <div className="row">
        <Link to={`${to}&${searchOf(range)}`}>
          {name} <span className="quiet small">{detail}</span>
        </Link>
        {badge}
        <span className="row push">{children}</span>
      </div>
      {reason && (
        <p className="small">
          <Words text={reason} />
        </p>
      )}
    </div>
  );
}
