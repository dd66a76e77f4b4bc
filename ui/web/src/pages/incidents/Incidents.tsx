import { Button } from "@mantine/core";
import { useInfiniteQuery, useMutation, useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { allIncidents, type IncidentFilter, incidentPages, incidentSummary } from "../../api/incidents";
import { sayProblem } from "../../app/toast";
import { IncidentList } from "../../components/alerts/IncidentList";
import { Filter } from "../../components/Filter";
import { usePeriod } from "../../components/hooks/usePeriod";
import { useFilter, useTypedSearch } from "../../components/hooks/useQueryString";
import { download, Empty, Head, Loaded, Section, When } from "../../components/parts";
import { RangePicker } from "../../components/RangePicker";
import { ShowMore } from "../../components/ShowMore";
import { plural } from "../../lib/graphs/value";
import { countsCsv, incidentsCsv } from "../../lib/incidents/csv";
import { isOpen } from "../../lib/incidents/incidents";
import { Acknowledge } from "../triggers/Acknowledge";
import { ByTrigger } from "./ByTrigger";

const FILTERS = { trigger: "Trigger", node: "Host", cluster: "Cluster" };

/** The incidents of a period, as a list or counted by trigger. */
export function Incidents() {
  const { filter, set } = useFilter(Object.keys(FILTERS));
  const isGrouped = useFilter(["by"]).filter["by"] === "trigger";
  const { search, typed, setTyped } = useTypedSearch();
  const period = usePeriod("-7d");
  const asked = { ...filter, ...period.asked, search: search || undefined };
  const summary = useQuery(incidentSummary(asked));
  const chosen = Object.entries(FILTERS).filter(([key]) => filter[key]);
  const save = useMutation({
    mutationFn: async () => {
      const text = isGrouped ? countsCsv(summary.data?.triggers ?? []) : incidentsCsv(await allIncidents(asked));
      download(isGrouped ? "incidents-by-trigger.csv" : "incidents.csv", text, "text/csv");
    },
    onError: (error) => sayProblem(error),
  });
  return (
    <>
      <Head title="Incidents" actions={filter["trigger"] && <Acknowledge name={filter["trigger"]} />} />
      <div className="bar">
        <Filter hint="Trigger, host, summary or label" typed={typed} onType={setTyped} />
        <RangePicker {...period.picker} />
        <Button
          variant={isGrouped ? "filled" : "default"}
          aria-pressed={isGrouped}
          onClick={() => set("by", isGrouped ? null : "trigger")}
        >
          By trigger
        </Button>
        <Button className="push" disabled={!summary.data} loading={save.isPending} onClick={() => save.mutate()}>
          Download CSV
        </Button>
      </div>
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
      {summary.data && <Total summary={summary.data} />}
      {isGrouped ? (
        <Loaded query={summary}>{({ triggers }) => <ByTrigger counts={triggers} />}</Loaded>
      ) : (
        <List asked={asked} isFiltered={chosen.length > 0 || Boolean(search || asked.to)} />
      )}
    </>
  );
}

function Total({ summary: { triggers, kept_since } }: { summary: Schemas["IncidentSummary"] }) {
  const total = triggers.reduce((sum, { incidents }) => sum + incidents, 0);
  return (
    <p className="quiet small">
      {plural(total, "incident")} in this time.{" "}
      {kept_since && (
        <strong>
          Those that ended before <When at={kept_since} as="moment" /> are no longer kept, and are not counted.
        </strong>
      )}
    </p>
  );
}

/** The open incidents, the worst first, and then those that have ended. */
function List({ asked, isFiltered }: { asked: IncidentFilter; isFiltered: boolean }) {
  const list = useInfiniteQuery(incidentPages(asked));
  return (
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
                <Empty title={isFiltered ? "No open incident fits this filter." : "No incident is open."}>
                  An incident begins when one of the <Link to="/triggers">rules</Link> fires.
                </Empty>
              )}
            </Section>
            {(past.length > 0 || !list.hasNextPage) && (
              <Section title="Ended">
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
  );
}
