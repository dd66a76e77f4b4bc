import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { changeIncident } from "../../api/incidents";
import { oneNode } from "../../api/queries";
import { useRights } from "../../api/rights";
import { AcknowledgeIncident } from "../../components/alerts/AcknowledgeIncident";
import { NoteButton } from "../../components/alerts/NoteButton";
import { Icon } from "../../components/Icon";
import { Mute } from "../../components/mutes/Mute";
import { type Incident, isOpen } from "../../lib/incidents/incidents";
import { repairsOf } from "../../lib/jobs/jobs";
import { terminalPath } from "../../lib/navigation/paths";
import { placesOfTrigger } from "../../lib/plane/rights";
import type { Trigger } from "../../lib/triggers/triggers";
import { Execute } from "../triggers/Execute";

/** What the person may do about an incident. `trigger` is absent if it is built in or deleted. */
export function Actions({ incident, trigger }: { incident: Incident; trigger: Trigger | undefined }) {
  const { id, node, cluster, selector } = incident;
  const may = useRights();
  const host = useQuery({ ...oneNode(node ?? ""), enabled: Boolean(node) }).data;
  const hasRepair = trigger && repairsOf(trigger).length > 0;
  const canLookAgain = isOpen(incident) && trigger?.steps?.some(({ evidence }) => evidence);
  const canRun = trigger && (hasRepair || canLookAgain) && (!node || host);
  return (
    <>
      <AcknowledgeIncident incident={incident} isMain />
      {isOpen(incident) && may("operator", { cluster }) && (
        <Mute scope={{ field: "alert_labels", value: selector, incident: id }} />
      )}
      {isOpen(incident) && may("operator", { node, cluster }) && (
        <NoteButton
          verb="Close"
          object={`incident ${id}`}
          text="This closes the incident, although its alerts have not resolved. If the condition still holds, a new incident begins."
          placeholder="such as: the service is retired"
          act={(note) => changeIncident(id, "close", note)}
        />
      )}
      {canRun && may("operator", placesOfTrigger(trigger)) && (
        <Execute trigger={trigger} node={node} verb={hasRepair ? "Run the repair" : "Look again"} />
      )}
      {host?.ssh_profile && may("terminals", { node }) && (
        <Button component={Link} to={terminalPath(host.name)} leftSection={<Icon name="terminal" size={14} />}>
          Terminal
        </Button>
      )}
    </>
  );
}
