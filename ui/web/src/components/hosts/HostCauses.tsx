import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { checks } from "../../api/queries";
import { plural } from "../../lib/graphs/value";
import { byCause, failureText } from "../../lib/triggers/triggers";
import { Words } from "../parts";

/** Of more hosts than this only one is shown, since they mostly share the reason. */
const SHOWN_MAX = 4;
/** A new key and a changed one have the same code. Any other text is shown as it is, so no warning is lost. */
const NEW_KEY = /^\S+ no host key is recorded/;

const pathOf = (node: string) => `/hosts/${encodeURIComponent(node)}`;

/** Names each host of which no counter can be read, with the reason. */
export function HostCauses({ cluster, node = null }: { cluster: string | null; node?: string | null }) {
  const place = node ? { node } : cluster ? { cluster } : {};
  const failing = useQuery({ ...checks({ ...place, failing: "true" }), enabled: cluster !== "" }).data ?? [];
  const { causes } = byCause(failing);
  if (causes.length === 0) {
    return null;
  }
  const shown = causes.length > SHOWN_MAX ? 1 : causes.length;
  return (
    <div className="problem" role="alert">
      {causes.slice(0, shown).map((cause) => (
        <p key={cause.node + cause.detail}>
          <Link to={pathOf(cause.node)}>{cause.node}</Link>: {failureText(cause.code)}, so{" "}
          {plural(cause.counters, "counter")} {cause.counters === 1 ? "has" : "have"} no data.{" "}
          {NEW_KEY.test(cause.detail) ? (
            <>
              This host is new. <Link to={pathOf(cause.node)}>See its fingerprint</Link>
            </>
          ) : (
            <span className="quiet">
              <Words text={cause.detail} />
            </span>
          )}
        </p>
      ))}
      {causes.length > shown && (
        <p>
          <Link to={`/?state=unreachable${cluster ? `&cluster=${encodeURIComponent(cluster)}` : ""}`}>
            and {plural(causes.length - shown, "more host")}
          </Link>
        </p>
      )}
    </div>
  );
}
