/** Incidents as files, with the columns of `rscaler incidents --csv`. */

import type { Schemas } from "../../api/client";
import { tableCsv } from "../tableCsv";
import { parseSpan } from "../time";
import type { Incident } from "./incidents";

export function incidentsCsv(incidents: readonly Incident[]): string {
  return tableCsv(
    ["id", "state", "severity", "trigger", "host", "cluster", "began", "ended", "seconds", "summary"],
    incidents.map((one) => [
      one.id,
      one.state,
      one.severity,
      one.trigger,
      one.node,
      one.cluster,
      one.began,
      one.ended,
      (parseSpan(one.duration) ?? 0) / 1000,
      one.summary,
    ]),
  );
}

export function countsCsv(counts: readonly Schemas["IncidentCount"][]): string {
  const fields = ["trigger", "incidents", "open", "hosts", "seconds", "last"] as const;
  return tableCsv(
    fields,
    counts.map((count) => fields.map((field) => count[field])),
  );
}
