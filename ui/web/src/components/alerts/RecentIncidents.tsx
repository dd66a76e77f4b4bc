import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { incidents } from "../../api/incidents";
import { ALERTS } from "../../lib/navigation/paths";
import { Section, Trouble } from "../parts";
import { IncidentList } from "./IncidentList";

const SHOWN_MAX = 5;

/** The open incidents of a trigger or a host and those of the last week, if there are any. */
export function RecentIncidents(filter: { trigger: string } | { node: string }) {
  const { data, error } = useQuery(incidents({ ...filter, from: "-7d" }, SHOWN_MAX));
  if (data ? data.items.length === 0 : !error) {
    return null;
  }
  const more = (
    <Link className="more" to={`${ALERTS}?${new URLSearchParams(filter)}`}>
      All
    </Link>
  );
  return (
    <Section title="Incidents" more={more}>
      {data ? <IncidentList label="Incidents" items={data.items} /> : <Trouble error={error} />}
    </Section>
  );
}
