import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { nodeState, nodeStates } from "../api/queries";
import { listText } from "../lib/graphs/value";
import { When } from "./parts";

const NAMED_MAX = 8;

/** Says why a host has no present values, if it is down. */
export function UnreachableHost({ host }: { host: string }) {
  const state = useQuery(nodeState(host)).data;
  if (state?.state !== "unreachable") {
    return null;
  }
  return (
    <p className="notice">
      <Link to={`/hosts/${encodeURIComponent(host)}`}>{host}</Link> cannot be reached. Last contact:{" "}
      {state.last_contact ? <When at={state.last_contact} /> : "never"}
    </p>
  );
}

/** Names those of the hosts that are down. */
export function UnreachableHosts({ hosts, intro }: { hosts: readonly string[]; intro?: string }) {
  const states = useQuery({ ...nodeStates, enabled: hosts.length > 0 }).data ?? [];
  const wanted = new Set(hosts);
  const down = states.filter(({ node, state }) => state === "unreachable" && wanted.has(node)).map(({ node }) => node);
  return (
    down.length > 0 && (
      <p className="notice">
        {intro} {listText(down, NAMED_MAX)} cannot be reached now.
      </p>
    )
  );
}
