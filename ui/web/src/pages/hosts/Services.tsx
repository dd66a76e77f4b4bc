import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { servicesOn } from "../../api/services";
import { Badge, Section } from "../../components/parts";
import type { Range } from "../../lib/graphs/range";
import { pathWith } from "../../lib/navigation/paths";
import { ADD_SERVER } from "../../lib/setup/paths";
import { Row, ServiceRow } from "./ServiceRow";

interface Props {
  node: Schemas["Node"];
  readings: Schemas["Check"][];
  range: Range;
}

/** The servers, JVMs, exporters and probes of a host. Each leads to its graphs, for this host and this time. */
export function Services({ node: { name: node, cluster }, readings, range }: Props) {
  const counters = useQuery(objects("counter")).data ?? [];
  const services = useQuery(servicesOn(node)).data;
  const types = new Map(
    counters.flatMap((one) => (one.type === "scrape" ? [[one.name, one.probe ? "probe" : "exporter"]] : [])),
  );
  const scraped = readings.filter(({ counter }) => types.has(counter));
  const add = useMay("admin", { cluster }) && (
    <Link className="link" to={pathWith(ADD_SERVER, { node })}>
      Add a server or a password
    </Link>
  );
  return (
    <Section title="Services" more={add}>
      <div className="card">
        {services?.length === 0 && scraped.length === 0 && (
          <p className="pad quiet">No JVM, pack or exporter is watched on this host.</p>
        )}
        {services?.map((service) => (
          <ServiceRow key={`${service.pack} ${service.server} ${service.counter}`} service={service} range={range} />
        ))}
        {scraped.map(({ counter, failure }) => (
          <Row
            key={counter}
            name={counter}
            detail={String(types.get(counter))}
            to={pathWith("/monitor", { node, counter })}
            range={range}
            badge={failure && <Badge state="warning" text="unreadable" />}
            reason={failure?.detail}
          />
        ))}
      </div>
    </Section>
  );
}
