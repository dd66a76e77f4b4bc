import { Select } from "@mantine/core";
import { useInfiniteQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { incidentPages } from "../../api/incidents";
import { IncidentList } from "../../components/alerts/IncidentList";
import { useFilter } from "../../components/hooks/useQueryString";
import { Empty, Head, Loaded, Section } from "../../components/parts";
import { ShowMore } from "../../components/ShowMore";
import { isOpen } from "../../lib/incidents/incidents";
import { Acknowledge } from "../triggers/Acknowledge";

const FILTERS = { trigger: "Trigger", node: "Host", cluster: "Cluster" };

const PASTS = [
  { value: "-24h", label: "Last 24 hours" },
  { value: "-7d", label: "Last 7 days" },
  { value: "-30d", label: "Last 30 days" },
  { value: "-90d", label: "Last 90 days" },
];
const USUAL_PAST = "-7d";

/** The open incidents, the worst first, and then those that have ended. */
export function Incidents() {
  const { filter, set } = useFilter([...Object.keys(FILTERS), "from"]);
  const from = filter["from"] ?? USUAL_PAST;
  const list = useInfiniteQuery(incidentPages({ ...filter, from }));
  const chosen = Object.entries(FILTERS).filter(([key]) => filter[key]);
  const pasts = PASTS.some(({ value }) => value === from) ? PASTS : [...PASTS, { value: from, label: `Since ${from}` }];
  const choice = (
    <Select
      size="xs"
      w={140}
      className="push"
      aria-label="Ended within"
      data={pasts}
      value={from}
      onChange={(next) => set("from", next === USUAL_PAST ? null : next)}
    />
  );
  return (
    <>
      <Head title="Incidents" actions={filter["trigger"] && <Acknowledge name={filter["trigger"]} />} />
      {chosen.length > 0 && (
        <p className="row wide">
          {chosen.map(([key, title]) => (
            <span key={key}>
              {title} <strong>{filter[key]}</strong>{" "}
              <button type="button" className="linkish" onClick={() => set(key, null)}>
                Show all {title.toLowerCase()}s
              </button>
            </span>
          ))}
        </p>
      )}
      <Loaded query={list}>
        {(all) => {
          const open = all.filter(isOpen);
          const past = all.filter((one) => !isOpen(one));
          return (
            <>
              <Section title="Open">
                {open.length > 0 ? (
                  <IncidentList label="Open incidents" items={open} />
                ) : (
                  <Empty title={chosen.length > 0 ? "No open incident fits this filter." : "No incident is open."}>
                    An incident begins when one of the <Link to="/triggers">rules</Link> fires.
                  </Empty>
                )}
              </Section>
              {(past.length > 0 || !list.hasNextPage) && (
                <Section title="Ended" more={choice}>
                  {past.length > 0 ? (
                    <IncidentList label="Ended incidents" items={past} />
                  ) : (
                    <p className="quiet">None in this time.</p>
                  )}
                </Section>
              )}
              <ShowMore list={list} />
            </>
          );
        }}
      </Loaded>
    </>
  );
}
