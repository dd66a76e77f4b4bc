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
  const { items = [], next } = useQuery(running).data ?? {};
  const going = items.filter((run) => !isTerminal(run) && !isMessage(run));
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
      {going.length > SHOWN && (
        <Link className="link small" to="/runs?state=running">
          and {next && "at least "}
          {going.length - SHOWN} more
        </Link>
      )}
    </Section>
  );
}
