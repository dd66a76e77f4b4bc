import { Link } from "react-router";
import { durationText, type Incident, repairText, stateOf, whatText } from "../../lib/incidents/incidents";
import { incidentPath } from "../../lib/navigation/paths";
import { AcknowledgedBadge } from "../AcknowledgedBadge";
import { Badge, When } from "../parts";
import { AcknowledgeIncident } from "./AcknowledgeIncident";
import "./IncidentList.css";
import { OpenRemarks, WhyNotNotified } from "./Remarks";

/** One row for each incident. It is no table, because a phone must show the whole text. */
export function IncidentList({ label, items }: { label: string; items: readonly Incident[] }) {
  return (
    <ul className="card incidents" aria-label={label}>
      {items.map((one) => (
        <Row key={one.id} incident={one} />
      ))}
    </ul>
  );
}

function Row({ incident }: { incident: Incident }) {
  const { id, trigger, severity, began, acknowledged } = incident;
  return (
    <li>
      <Badge state={stateOf(incident)} />
      <div className="incident-text">
        <Link to={incidentPath(id)}>{whatText(incident)}</Link>
        <p className="row small">
          <span className="quiet">{[trigger, severity, repairText(incident)].filter(Boolean).join(" · ")}</span>
          <AcknowledgedBadge by={acknowledged} />
          <OpenRemarks incident={incident} />
          <WhyNotNotified incident={incident} />
        </p>
      </div>
      <span className="quiet small num">
        <When at={began} as="moment" />, for {durationText(incident)}
      </span>
      <span className="incident-button">
        <AcknowledgeIncident incident={incident} />
      </span>
    </li>
  );
}
