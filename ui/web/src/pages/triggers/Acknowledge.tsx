import { useQuery } from "@tanstack/react-query";
import { send } from "../../api/client";
import { incidents } from "../../api/incidents";
import { client } from "../../api/queries";
import { useRights } from "../../api/rights";
import { NoteButton } from "../../components/alerts/NoteButton";

/** Of more open incidents than these, the first ones decide whether the button is shown. */
const READ_MAX = 100;

/** Acknowledges all open incidents of a trigger, if some of them wait for that. */
export function Acknowledge({ name }: { name: string }) {
  const may = useRights();
  const open = useQuery(incidents({ trigger: name }, READ_MAX)).data?.items ?? [];
  const acknowledge = async (note: string) => {
    await send("POST", `/api/v1/triggers/${name}/acknowledge`, { note });
    await client.invalidateQueries({ queryKey: ["trigger-state"] });
  };
  return (
    open.some(({ acknowledged, node, cluster }) => !acknowledged && may("operator", { node, cluster })) && (
      <NoteButton
        verb="Acknowledge"
        object={name}
        text="All open incidents of this trigger that your role covers send no more reminders, and do not escalate."
        placeholder="I am on it"
        isMain
        act={acknowledge}
      />
    )
  );
}
