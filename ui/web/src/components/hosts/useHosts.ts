import { useQuery } from "@tanstack/react-query";
import { useMemo } from "react";
import type { Schemas } from "../../api/client";
import { checks, nodeStates, triggerStates } from "../../api/queries";
import { type Host, hostsOf } from "../../lib/fleet/nodes";

/** These hosts with their health. */
export function useHosts(nodes: readonly Schemas["Node"][] | undefined): Host[] {
  const stands = useQuery(nodeStates).data;
  const states = useQuery(triggerStates).data;
  // A host's state only counts the plugins that report a problem. How bad it is, is in their readings.
  const enabled = stands?.some(({ plugin_alerts }) => plugin_alerts) ?? false;
  const failing = useQuery({ ...checks({ failing: "true" }), enabled }).data;
  return useMemo(() => hostsOf(nodes ?? [], stands, states, failing), [nodes, stands, states, failing]);
}
