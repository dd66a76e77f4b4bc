import { useThrottledValue } from "@mantine/hooks";
import { useState } from "react";
import { usePrefs } from "../../app/prefs";
import { rangeIn } from "../../lib/graphs/range";
import { BuiltIn } from "../dashboard/BuiltIn";
import type { View } from "../dashboard/useBoard";
import { MomentContext } from "../graph/boardContext";
import "./HostGraphs.css";
import { Largest } from "./Largest";

interface Props {
  node: string;
  cluster: string | undefined;
  view: View;
  /** When the incident of this page fired. The lists are of that time until somebody chooses another. */
  fired?: number;
}

/** A moving pointer asks for new lists only this often. */
const POINTING_MS = 150;

/** The dashboard of a host, with the largest programs beside CPU and memory. The address keeps a chosen time as `at`. */
export function HostGraphs({ node, cluster, view, fired }: Props) {
  const { zone } = usePrefs();
  const [pointer, point] = useState<number | null>(null);
  const pointed = useThrottledValue(pointer, POINTING_MS);
  const typed = Number(rangeIn(view.params.get("at") ?? undefined, undefined, zone)?.from);
  const pinned = typed > 0 ? typed : (fired ?? null);
  const pin = (at: number | null) => view.change({ at: at === null ? null : String(at) }, true);
  const lists = { node, cluster, view, fired };
  return (
    <MomentContext value={{ pointed, pinned, point, pin }}>
      <BuiltIn
        name="host"
        values={{ node, cluster }}
        view={view}
        arrange={([cpu, memory, disks, network]) => (
          <div className="host-graphs">
            {cpu}
            <Largest resource="CPU" {...lists} />
            {memory}
            <Largest resource="memory" {...lists} />
            {disks}
            {network}
          </div>
        )}
      />
    </MomentContext>
  );
}
