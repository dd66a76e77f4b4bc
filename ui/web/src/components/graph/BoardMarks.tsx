import type { ReactNode } from "react";
import type { Dashboard } from "../../lib/dashboards/types";
import type { Board } from "../dashboard/useBoard";

/** Gives the graphs of a dashboard their marks. */
export function BoardMarks({ children }: { dashboard: Dashboard; board: Board; children: ReactNode }) {
  return <div className="board">{children}</div>;
}
