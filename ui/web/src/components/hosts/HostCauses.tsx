import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { plural } from "../../lib/graphs/value";
import { fleetPath, hostPath } from "../../lib/navigation/paths";
import { byCause, failureText, isOfHost } from "../../lib/triggers/triggers";
import { Reason } from "./Reason";
import { checksAt } from "./usePlace";

/** Of more hosts than this only one is shown, since they mostly share the reason. */
const SHOWN_MAX = 4;

/** Names each host of which no counter can be read, with the reason. */
export function HostCauses({ cluster, node = null }: { cluster: string | null; node?: string | null }) {
  const failing = useQuery({ ...checksAt({ cluster, node }, { failing: "true" }), enabled: cluster !== "" }).data ?? [];
  const { causes } = byCause(failing);
  if (causes.length === 0) {
    return null;
  }
  // If any reading has met a changed key, its warning must be shown.
  const isNew = (host: string) => {
    const refused = failing.filter((one) => one.node === host && isOfHost(one.failure?.code));
    return refused.length > 0 && refused.every((one) => one.new_host_key);
  };
  const shown = causes.length > SHOWN_MAX ? 1 : causes.length;
  return (
    <div className="problem" role="alert">
      {causes.slice(0, shown).map((cause) => (
        <p key={cause.node + cause.detail}>
          <Link to={hostPath(cause.node)}>{cause.node}</Link>: {failureText(cause.code)}, so{" "}
          {plural(cause.counters, "counter")} {cause.counters === 1 ? "has" : "have"} no data.{" "}
          {cause.code === "host-key" && isNew(cause.node) ? (
            <>
              This host is new. <Link to={hostPath(cause.node)}>See its fingerprint</Link>
            </>
          ) : (
            <span className="quiet">
              <Reason text={cause.detail} node={cause.node} />
            </span>
          )}
        </p>
      ))}
      {causes.length > shown && (
        <p>
          <Link to={fleetPath({ state: "unreachable", cluster })}>
            and {plural(causes.length - shown, "more host")}
          </Link>
        </p>
      )}
    </div>
  );
}
