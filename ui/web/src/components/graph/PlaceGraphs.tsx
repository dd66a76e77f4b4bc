import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { isPlain, isReadOn } from "../../lib/fleet/fleet";
import { Loaded } from "../parts";
import { GraphCard } from "./GraphCard";
import { useIsMeasured } from "./useIsMeasured";
import { byWeight, useGraphContext, useView } from "./view";

/** A graph for each plain counter that is read on a cluster, of all its hosts, of one, or of a JVM. The page draws the time range. */
export function PlaceGraphs({
  cluster,
  node = null,
  jvm = null,
}: {
  cluster: string;
  node?: string | null;
  jvm?: string | null;
}) {
  const context = useGraphContext(useView(), { cluster, node, jvm });
  const counters = useQuery(objects("counter"));
  const isMeasured = useIsMeasured({ cluster, node });
  return (
    <Loaded query={counters}>
      {(all) => {
        const own = all.filter(
          (one) => isPlain(one) && isReadOn(one, cluster) && isMeasured(one) && !(jvm && one.type === "ssh"),
        );
        return (
          own.length > 0 && (
            <div className="graphs">
              {byWeight(own, context).map((one) => (
                <GraphCard key={one.name} counter={one} context={context} />
              ))}
            </div>
          )
        );
      }}
    </Loaded>
  );
}
