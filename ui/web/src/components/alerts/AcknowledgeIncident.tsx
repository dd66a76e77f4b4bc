import { changeIncident } from "../../api/incidents";
import { useMay } from "../../api/rights";
import { type Incident, isOpen } from "../../lib/incidents/incidents";
import { NoteButton } from "./NoteButton";

/** The button for an open incident that nobody has acknowledged, if the person may do that. */
export function AcknowledgeIncident({ incident, isMain }: { incident: Incident; isMain?: boolean }) {
  const { id, node, cluster, acknowledged } = incident;
  const may = useMay("operator", { node, cluster });
  return (
    may &&
    isOpen(incident) &&
    !acknowledged && (
      <NoteButton
        verb="Acknowledge"
        object={`incident ${id}`}
        text="This incident sends no more reminders, and does not escalate. Other incidents of its trigger still do."
        placeholder="I am on it"
        isMain={isMain}
        act={(note) => changeIncident(id, "acknowledge", note)}
      />
    )
  );
}
