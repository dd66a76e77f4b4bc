import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { runs } from "../../api/queries";
import { MESSAGES } from "../../lib/runs/search";
import { isMessage } from "../../lib/triggers/messages";
import { Empty, Loaded } from "../parts";
import { RunTable } from "./RunTable";

const RUNS = 50;

type Owner = "cluster" | "schedule" | "action" | "job" | "trigger";

export function lastRuns(of: Owner, name: string, limit = RUNS) {
  return runs({ [of]: name }, limit);
}

/** The last runs on a cluster, or those of a schedule, an action, a job or a trigger. */
export function LastRuns({ of, name, limit }: { of: Owner; name: string; limit?: number | undefined }) {
  const query = useQuery(lastRuns(of, name, limit));
  const isPlace = of === "cluster";
  const isOfMessages = query.data?.items.some(isMessage);
  const all = `/runs?${of}=${encodeURIComponent(name)}${isOfMessages && of === "action" ? `&cause=${MESSAGES}` : ""}`;
  return (
    <Loaded query={query}>
      {({ items, next }) =>
        items.length > 0 ? (
          <>
            <RunTable label={`Runs ${isPlace ? "on" : "of"} ${name}`} items={items} />
            {next && (
              <p>
                <Link className="link" to={all}>
                  All runs
                </Link>
              </p>
            )}
          </>
        ) : next ? (
          <Empty title="There are no recent runs.">
            <Link to={all}>Search older runs</Link>
          </Empty>
        ) : (
          <Empty title={isPlace ? "Nothing has run here yet." : "There are no runs yet."} />
        )
      }
    </Loaded>
  );
}
