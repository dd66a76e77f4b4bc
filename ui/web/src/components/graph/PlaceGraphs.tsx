import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { isPlain, isReadOn } from "../../lib/fleet/fleet";
import { Empty, Loaded } from "../parts";
import { GraphCard } from "./GraphCard";
import { NoGraph } from "./NoGraph";
import { RangeBar } from "./RangeBar";
import { useGraphContext, useView } from "./view";

/** A graph for each plain counter that is read on a cluster, of all its hosts or of one. */
export function PlaceGraphs({ cluster, node = null }: { cluster: string; node?: string | null }) {
  const view = useView();
  const context = useGraphContext(view, { cluster, node, jvm: null });
  const counters = useQuery(objects("counter"));
  return (
    <>
      <RangeBar range={view.range} refresh={view.refresh} change={view.change} />
      <Loaded query={counters}>
        {(all) => {
          const own = all.filter((one) => isReadOn(one, cluster));
          return own.length === 0 ? (
            <Empty title={`Nothing is measured on ${cluster} yet.`} />
          ) : !own.some(isPlain) ? (
            <NoGraph counters={own} cluster={cluster} />
          ) : (
            <div className="graphs">
              {own.filter(isPlain).map((one) => (
                <GraphCard key={one.name} counter={one} context={context} />
              ))}
            </div>
          );
        }}
      </Loaded>
    </>
  );
}
