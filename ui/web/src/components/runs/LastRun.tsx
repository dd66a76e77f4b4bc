import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { heldRuns } from "../../api/queries";
import { runState } from "../../lib/runs/questions";
import { Badge, When } from "../parts";

/** The state and the age of the last run of a schedule or an action, as a link to it. */
export function LastRun({ run }: { run: Schemas["LastRun"] | null | undefined }) {
  const held = useQuery(heldRuns).data?.items.find(({ id }) => id === run?.id);
  return run ? (
    <Link to={`/runs/${run.id}`}>
      <Badge state={held ? runState(held) : run.state} /> <When at={run.created} />
    </Link>
  ) : (
    <span className="quiet">no runs</span>
  );
}
