import { useQuery } from "@tanstack/react-query";
import { Fragment, useEffect, useRef } from "react";
import { Link } from "react-router";
import { all } from "../../../api/client";
import type { Service } from "../../../api/services";
import { Loaded, Words } from "../../../components/parts";
import { Notified } from "../../../components/receivers/Notified";
import { DEFAULT_RANGE } from "../../../lib/graphs/range";
import { servicesPath } from "../../../lib/navigation/paths";
import { sinceChange } from "../../../lib/setup/server";
import { ServiceRow } from "../../hosts/ServiceRow";
import type { SavedServer } from "./save";

const LOOK_EVERY_MS = 2000;

/** What each host reads from a server that was just saved. */
export function FirstReading({ saved }: { saved: SavedServer }) {
  const { pack, server, cluster, node, changed_at, warnings } = saved;
  const query = useQuery({
    queryKey: ["check", "services", node, cluster],
    queryFn: () => all<Service>("/api/v1/services", { cluster, node }),
    select: (services) => services.filter((service) => service.pack === pack && service.server === server),
    refetchInterval: LOOK_EVERY_MS,
  });
  const card = useRef<HTMLElement>(null);
  // On a narrow screen, the reading lies below the form.
  useEffect(() => {
    card.current?.scrollIntoView({ block: "center" });
  }, []);
  return (
    <aside className="card" aria-label="First reading" ref={card}>
      <div className="pad stack">
        <strong role="status">{server} is saved.</strong>
        <p className="quiet">
          Its first reading can take a minute. Messages go to <Notified notify={undefined} />
        </p>
        {warnings.map((warning) => (
          <p key={warning} className="notice small">
            <Words text={warning} />
          </p>
        ))}
      </div>
      <Loaded query={query}>
        {(services) =>
          services.map((service) => (
            <Fragment key={service.node}>
              <Link className="link host-service" to={servicesPath(service.node)}>
                Services of {service.node}
              </Link>
              <ServiceRow service={sinceChange(service, changed_at ?? "")} range={DEFAULT_RANGE} />
            </Fragment>
          ))
        }
      </Loaded>
    </aside>
  );
}
