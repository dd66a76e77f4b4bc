import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { muteWindows } from "../../api/mutes";
import { isOpen } from "../../lib/incidents/incidents";
import { incidentPath } from "../../lib/navigation/paths";
import { Muted } from "../mutes/Muted";
import { Badge, When, Words } from "../parts";

/** Says that an alert or an incident stays only because no reading has shown its end. */
export function Unmeasured({ since }: { since: string | null | undefined }) {
  return (
    since && (
      <Badge
        state="no-data"
        text={
          <span>
            not measured since <When at={since} as="moment" />
          </span>
        }
      />
    )
  );
}

interface MutedByProps {
  name: string | null | undefined;
  hold?: Schemas["Hold"] | null | undefined;
}

/** The mute or the drain that holds back an alert or an incident. The person may not be allowed to see a mute's window. */
export function MutedBy({ name, hold }: MutedByProps) {
  const window = useQuery(muteWindows).data?.find((one) => one.name === name);
  if (hold?.type === "drain") {
    return <Badge state="muted" text={hold.run ? `drained by run ${hold.run}` : "drained"} />;
  }
  return window ? <Muted by={window} /> : name && <Badge state="muted" />;
}

/** Says why a receiver has no notification about an incident. */
export function WhyNotNotified({ incident }: { incident: Schemas["Incident"] | undefined }) {
  return (
    incident?.why_not_notified && (
      <span className="quiet">
        <Words text={`${incident.why_not_notified}.`} />
      </span>
    )
  );
}

/** Says why an open incident is silent or has not ended: the incident that causes it, its mute, or its missing readings. */
export function OpenRemarks({ incident }: { incident: Schemas["Incident"] }) {
  const { caused_by, hold, unmeasured_since } = incident;
  return (
    isOpen(incident) && (
      <>
        {caused_by && (
          <Link className="link" to={incidentPath(caused_by)}>
            caused by incident {caused_by}
          </Link>
        )}
        <MutedBy name={hold?.window} hold={hold} />
        <Unmeasured since={unmeasured_since} />
      </>
    )
  );
}
