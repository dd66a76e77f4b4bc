import type { Dashboard } from "../types";
import { bars, graph, HOW_FULL, NONE_IS_GOOD, number, rate, row } from "./panels";

const perSecond = (name: string) => rate(`rscaler_${name}_total`);
const byPeer = (expr: string) => ({ "{{instance}}": expr });
const latency = (quantile: number) =>
  `histogram_quantile(${quantile}, sum by (le) (${rate("rscaler_api_request_seconds_bucket")}))`;
const FROM_ZERO = { min: 0 };

export const controlPlane: Dashboard = {
  name: "control-plane",
  title: "Control plane",
  description: "The peers themselves: readings, requests, consensus and storage.",
  rows: [
    row({}, [
      number("Peers alive", "", "max(rscaler_peers_alive)"),
      number("Steadiness", "", "max(rscaler_steadiness_warning)", {
        ...NONE_IS_GOOD,
        texts: { 0: "steady", 1: "unsteady" },
      }),
      number("Hosts without a peer", "", "max(rscaler_nodes_unassigned)", NONE_IS_GOOD),
      number("Open tasks", "", "max(rscaler_tasks_open)"),
      number("Series", "", "max(rscaler_series)"),
      number("Samples on disk", "bytes", "max(rscaler_samples_bytes)", { decimals: 1 }),
      graph(
        "Readings",
        "/s",
        {
          ended: `sum(${perSecond("collector_checks")})`,
          failed: `sum(${perSecond("collector_checks_failed")})`,
          skipped: `sum(${perSecond("collector_checks_overrun")} + ${perSecond("collector_checks_shed")})`,
        },
        {
          min: 0,
          styles: [
            { series: "failed", color: "red" },
            { series: "skipped", color: "orange" },
          ],
        },
      ),
      graph("Samples", "/s", byPeer(perSecond("collector_samples_proposed")), { min: 0, stack: "normal" }),
      graph("Requests by status", "/s", { "{{status}}": `sum by (status) (${perSecond("api_requests")})` }, FROM_ZERO),
      graph("Time to answer", "s", { median: latency(0.5), "99th percentile": latency(0.99) }, FROM_ZERO),
    ]),
    row({ title: "Consensus" }, [
      graph("Log entries applied", "/s", byPeer(rate("rscaler_raft_applied_index")), FROM_ZERO),
      graph(
        "Elections and lost sessions in 10 min",
        "",
        {
          elections: "round(max(increase(rscaler_steadiness_elections_total[10m])))",
          "lost sessions": "round(max(increase(rscaler_steadiness_sessions_lost_total[10m])))",
        },
        FROM_ZERO,
      ),
      graph("Time waiting for a CPU", "%", byPeer(`${perSecond("steadiness_cpu_wait_ms")} / 10`), FROM_ZERO),
      graph("Time with a slow disk", "%", byPeer(`100 * ${perSecond("steadiness_slow_disk_seconds")}`), FROM_ZERO),
    ]),
    row({ title: "Work and limits" }, [
      graph("Hosts of each peer", "", byPeer("rscaler_collector_nodes"), FROM_ZERO),
      bars(
        "Limits used",
        "%",
        {
          series: "100 * max(rscaler_series / rscaler_series_max)",
          "memory of series": "100 * max(rscaler_series_memory_bytes / rscaler_series_memory_max_bytes)",
          "index of series": "100 * max(rscaler_series_index_reserved_bytes / rscaler_series_index_max_bytes)",
          samples: "100 * max(rscaler_samples_bytes / (rscaler_samples_bytes_max > 0))",
          "{{what}}": "100 * max by (what) (rscaler_kept_bytes / (rscaler_kept_bytes_max > 0))",
        },
        { ...HOW_FULL, at: { x: 0, y: 0, w: 12, h: 7 } },
      ),
    ]),
  ],
};
