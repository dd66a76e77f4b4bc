import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { isPlain, isReadOn } from "../../lib/fleet/fleet";
import { Empty, Loaded } from "../parts";
import { GraphCard } from "./GraphCard";
import { NoGraph } from "./NoGraph";
import { RangeBar } from "./RangeBar";
import { useIsMeasured } from "./useIsMeasured";
import { byWeight, useGraphContext, useView } from "./view";

interface Props {
  cluster: string;
  node?: string | null;
  /** Only the graphs, for a page that has a range bar and other graphs already. */
  bare?: boolean;
}

/** A graph for each plain counter that is read on a cluster, of all its hosts or of one. */
export function PlaceGraphs({ cluster, node = null, bare = false }: Props) {
  const view = useView();
  const context = useGraphContext(view, { cluster, node, jvm: null });
  const counters = useQuery(objects("counter"));
  const isMeasured = useIsMeasured({ cluster, node });
  return (
    <>
      {!bare && <RangeBar range={view.range} refresh={view.refresh} change={view.change} />}
      <Loaded query={counters}>
        {(all) => {
          const own = all.filter((one) => isReadOn(one, cluster) && isMeasured(one));
          if (bare && !own.some(isPlain)) {
            return null;
          }
          return own.length === 0 ? (
            <Empty title={`Nothing is measured on ${cluster} yet.`} />
          ) : !own.some(isPlain) ? (
            <NoGraph counters={own} range={view.range} />
          ) : (
            <div className="graphs">
              {byWeight(own.filter(isPlain), context).map((one) => (
                <GraphCard key={one.name} counter={one} context={context} />
              ))}
            </div>
          );
        }}
      </Loaded>
    </>
  );
}
