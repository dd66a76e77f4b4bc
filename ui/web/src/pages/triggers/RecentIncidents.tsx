import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { incidents } from "../../api/incidents";
import { IncidentList } from "../../components/alerts/IncidentList";
import { Section, Trouble } from "../../components/parts";
import { ALERTS } from "../../lib/navigation/paths";

const SHOWN_MAX = 5;

/** The open incidents of a trigger and those of the last week, if there are any. */
export function RecentIncidents({ trigger }: { trigger: string }) {
  const { data, error } = useQuery(incidents({ trigger, from: "-7d" }, SHOWN_MAX));
  if (data ? data.items.length === 0 : !error) {
    return null;
  }
  const more = (
    <Link className="more" to={`${ALERTS}?${new URLSearchParams({ trigger })}`}>
      All
    </Link>
  );
  return (
    <Section title="Incidents" more={more}>
      {data ? <IncidentList label="Incidents" items={data.items} /> : <Trouble error={error} />}
    </Section>
  );
}
