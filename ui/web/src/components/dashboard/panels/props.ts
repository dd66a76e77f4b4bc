import type { Reading } from "../../../lib/dashboards/readings";
import type { Panel } from "../../../lib/dashboards/types";
import type { Zone } from "../../../lib/time";
import type { View } from "../useBoard";

export interface PanelProps {
  /** With the values of the variables in it. */
  panel: Panel;
  view: View;
  /** If not, it keeps what it shows and runs no queries. */
  enabled: boolean;
}

export interface ReadingsProps {
  panel: Panel;
  readings: Reading[];
  zone: Zone;
}
