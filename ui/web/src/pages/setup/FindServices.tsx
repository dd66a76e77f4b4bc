import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { suggestions } from "../../api/suggestions";
import { Reason } from "../../components/hosts/Reason";
import { Trouble } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { listText } from "../../lib/graphs/value";
import { SearchLine } from "./SearchLine";
import { findServices, type Service, watchServices } from "./services";
import { HOSTS_MAX, useSearches } from "./useSearches";

const textOf = ({ name, jvm }: Service) => (jvm ? `a JVM (${name})` : name);

interface Props {
  cluster: string;
  nodes: readonly Schemas["Node"][];
}

/** A button that starts the search. */
export function OfferSearch(props: Props) {
  const [isAsked, setAsked] = useState(false);
  if (isAsked) {
    return <FindServices {...props} />;
  }
  return (
    props.nodes.some((one) => one.ssh_profile) && (
      <div className="card pad row">
        <Button onClick={() => setAsked(true)}>Look for services</Button>
        <span className="quiet small">
          Finds databases, web servers and JVMs by their processes and files. It connects to none of them.
        </span>
      </div>
    )
  );
}

/** Looks for services on some hosts of a cluster as soon as it appears, and offers to watch them. */
export function FindServices({ cluster, nodes }: Props) {
  const withJvms = useMay("admin");
  const offers = useQuery(suggestions(cluster)).data;
  const { searches, isCut } = useSearches(nodes, (node, signal) => findServices(node, withJvms, signal));
  const watch = useMutation({ mutationFn: (services: Service[]) => watchServices(cluster, services) });
  const isLooking = searches.some(({ isFetching }) => isFetching);
  const found = searches.flatMap(({ data, isError }) => (isError ? [] : (data ?? [])));
  // A pack keeps trying until it has its rights. A JVM is added only where it answers.
  const fresh = found.filter(({ name, jvm }) =>
    jvm ? jvm.is_watchable : offers?.some((one) => one.id === name && !one.present),
  );
  const watched = watch.data?.filter(({ jvm, trouble }) => !(jvm && trouble)) ?? [];
  const namesOf = (services: Service[]) => listText([...new Set(services.map(textOf))], 8);
  const again = () => {
    watch.reset();
    for (const { refetch } of searches) {
      void refetch();
    }
  };
  return (
    searches.length > 0 && (
      <section className="card pad stack" aria-label="Found services">
        <ul aria-live="polite" style={{ overflowWrap: "anywhere" }}>
          {searches.map((search) => (
            <SearchLine key={search.node.name} search={search}>
              <Found
                services={search.data ?? []}
                read={watch.data?.filter(({ node }) => node.name === search.node.name) ?? []}
              />
            </SearchLine>
          ))}
          {isCut && (
            <li className="quiet">Only the {HOSTS_MAX} newest hosts are searched. A pack also watches the others.</li>
          )}
        </ul>
        <Trouble error={watch.error} />
        <div className="row">
          {watched.length > 0 ? (
            <p role="status">
              <span className="dot tone-ok" /> Now watched: {namesOf(watched)}. Messages go to{" "}
              <Notified notify={undefined} />
            </p>
          ) : fresh.length > 0 ? (
            <>
              <Button
                variant="filled"
                disabled={isLooking}
                loading={watch.isPending}
                onClick={() => watch.mutate(fresh)}
              >
                Watch them
              </Button>
              <span className="quiet small">
                This creates the counters, triggers and dashboards for {namesOf(fresh)}.
              </span>
            </>
          ) : (
            !isLooking && found.length > 0 && <span className="quiet">There is nothing more to set up.</span>
          )}
          <Button ml="auto" disabled={isLooking} onClick={again}>
            Look again
          </Button>
        </div>
      </section>
    )
  );
}

/** `read` has those that were just set up. Their first reading knows more than the search. */
function Found({ services, read }: { services: Service[]; read: Service[] }) {
  const others = services.filter(({ name }) => read.every((one) => one.name !== name));
  return (
    <>
      {services.length > 0
        ? `found: ${services.map(textOf).join(", ")}`
        : "has none of the services that the packs know"}
      {[...others, ...read].map(
        (one, at) =>
          one.trouble && (
            // biome-ignore lint/suspicious/noArrayIndexKey: two JVMs may have the same name
            <p key={at} className="notice small" style={{ margin: "4px 0" }}>
              <Reason text={`${one.name} can't be read yet: ${one.trouble}`} node={one.node.name} />
            </p>
          ),
      )}
    </>
  );
}
