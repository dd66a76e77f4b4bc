import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import { ApiError } from "../../api/client";
import { incident as incidentQuery } from "../../api/incidents";
import { lead } from "../../api/measures";
import { objects } from "../../api/queries";
import { AlertTable } from "../../components/alerts/AlertTable";
import { RangeBar } from "../../components/graph/RangeBar";
import { useView } from "../../components/graph/view";
import { HostGraphs } from "../../components/hosts/HostGraphs";
import { Empty, Head, Loaded, Section } from "../../components/parts";
import { absolute, refreshOf, searchOf } from "../../lib/graphs/range";
import { type Incident, isOpen, rangeOf, sentenceOf } from "../../lib/incidents/incidents";
import { bandsOfIncident, marksOfIncident, repairName } from "../../lib/incidents/timeline";
import { ALERTS, hostPath } from "../../lib/navigation/paths";
import { MeasureGraphs } from "../triggers/MeasureGraphs";
import { Actions } from "./Actions";
import { Causes } from "./Causes";
import { Evidence, firstEvidence } from "./Evidence";
import { Facts } from "./Facts";
import "./IncidentPage.css";
import { Timeline } from "./Timeline";

const CRUMBS = [{ to: ALERTS, text: "Alerts" }];

const GRAPH_HEIGHT = 260;

/** Why somebody was paged, and what was done. */
export function IncidentPage() {
  const { id = "" } = useParams();
  const isNumber = /^\d{1,15}$/.test(id);
  const query = useQuery({ ...incidentQuery(Number(id)), enabled: isNumber });
  if (query.data) {
    return <Content key={id} incident={query.data} />;
  }
  const isMissing = !isNumber || (query.error instanceof ApiError && [403, 404].includes(query.error.status));
  return (
    <>
      <Head title={`Incident ${id}`} crumbs={CRUMBS} />
      {isMissing ? (
        <Empty title="There is no such incident, or your role does not cover it.">
          Incidents are kept for up to 90 days. <Link to={ALERTS}>All incidents</Link>
        </Empty>
      ) : (
        <Loaded query={query}>{() => null}</Loaded>
      )}
    </>
  );
}

function Content({ incident }: { incident: Incident }) {
  const { id, node, alerts = [], measures = [] } = incident;
  const trigger = useQuery(objects("trigger")).data?.find(({ name }) => name === incident.trigger);
  const view = useView(rangeOf(incident, Date.now(), useQuery(lead(incident)).data));
  const evidence = firstEvidence(incident);
  const fired = Date.parse(incident.fired);
  return (
    <>
      <div className="incident-head">
        <p className="quiet">
          <Link to={ALERTS}>Alerts</Link> / Incident {id}
        </p>
        <Head
          title={sentenceOf(incident, repairName(incident))}
          actions={<Actions incident={incident} trigger={trigger} />}
        />
      </div>
      <Facts incident={incident} trigger={trigger} range={view.range} />
      {isOpen(incident) && <Causes incident={incident} />}
      <div className="incident-top">
        {measures.length > 0 && (
          <div className="card graph incident-graph">
            <MeasureGraphs
              measures={measures}
              incident={incident}
              height={GRAPH_HEIGHT}
              range={view.range}
              refresh={refreshOf(view)}
              marks={marksOfIncident(incident)}
              bands={bandsOfIncident(incident, Date.now())}
              menu={{ cluster: incident.cluster }}
              onZoom={(from, to) => view.zoom(absolute(from, to))}
              onReset={view.unzoom}
            />
            <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
          </div>
        )}
        {evidence.length > 0 && <Evidence entries={evidence} />}
      </div>
      <div className="columns even incident-story">
        <Section title="Timeline">
          <Timeline incident={incident} />
        </Section>
        {node && (
          <Section
            title={`${node} at that time`}
            more={
              <Link className="more" to={`${hostPath(node)}?${searchOf(view.range)}&at=${fired}`}>
                The host's page
              </Link>
            }
          >
            <HostGraphs node={node} cluster={incident.cluster ?? undefined} view={view} fired={fired} />
          </Section>
        )}
      </div>
      {alerts.length > 1 && (
        <Section title="Alerts that still fire">
          <AlertTable list={{ items: alerts, next: null }} by="host" />
        </Section>
      )}
    </>
  );
}
