import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { settings } from "../../api/queries";
import { useHasOnlyJobs } from "../../api/rights";
import { Badge } from "../parts";
import { useUndelivered } from "./useUndelivered";

/** Who gets the messages of a trigger or a schedule with this `notify`. It warns if they reach nobody. */
export function Notified({ notify }: { notify: readonly string[] | null | undefined }) {
  const hasOnlyJobs = useHasOnlyJobs();
  const usual = useQuery({ ...settings, enabled: !hasOnlyJobs }).data;
  const names = notify ?? usual?.notify ?? [];
  const undelivered = useUndelivered(names);
  if (!notify && !usual) {
    return hasOnlyJobs ? "the default receivers" : "…";
  }
  if (names.length === 0) {
    return notify ? (
      "nobody"
    ) : (
      <>
        <Badge state="warning" text="nobody" />{" "}
        <Link className="link" to="/notifications">
          Choose a default receiver
        </Link>
      </>
    );
  }
  return (
    <>
      {names.map((name, at) => (
        <span key={name}>
          {at > 0 && ", "}
          <Link className="link" to="/notifications">
            {name}
          </Link>
          {usual?.routes?.[name] && <span className="quiet"> (only with {usual.routes[name]})</span>}
          {undelivered.includes(name) && (
            <>
              {" "}
              <Badge state="failed" text="not delivered" />
            </>
          )}
        </span>
      ))}
      {!notify && <span className="quiet"> by default</span>}
    </>
  );
}
