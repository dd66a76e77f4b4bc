import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { running } from "../../api/queries";
import { Section } from "../../components/parts";
import { RunTable } from "../../components/runs/RunTable";
import { isTerminal } from "../../lib/runs/runs";
import { isMessage } from "../../lib/triggers/messages";

const SHOWN = 8;

/** The runs in progress, if there are any, but no terminals or messages. A message that is stuck is listed as a concern. */
export function Running() {
  const going = useQuery(running).data?.items.filter((run) => !isTerminal(run) && !isMessage(run)) ?? [];
  if (going.length === 0) {
    return null;
  }
  return (
    <Section
      title="Running"
      more={
        <Link className="more" to="/runs">
          All runs
        </Link>
      }
    >
      <RunTable label="Running" items={going.slice(0, SHOWN)} />
    </Section>
  );
}
