import { useQuery } from "@tanstack/react-query";
import { actionStates } from "../../api/actions";
import { Loaded } from "../../components/parts";
import { RunBars } from "../../components/runs/RunBars";
import { plural } from "../../lib/graphs/value";
import { successRate } from "../../lib/runs/actions";
import { tookText } from "../../lib/runs/runs";

/** How often an action ran, how that went and how long it took. Nothing if it has no runs. */
export function Figures({ name }: { name: string }) {
  const query = useQuery(actionStates);
  const state = query.data?.find((one) => one.name === name);
  if (!state?.runs) {
    return <Loaded query={query}>{() => null}</Loaded>;
  }
  const rate = successRate(state);
  const figures = [
    plural(state.runs, "run"),
    rate !== null && `${rate} % succeeded`,
    state.failed > 0 && `${state.failed} failed`,
    typeof state.median_ms === "number" && `usually ${tookText(state.median_ms)}`,
    typeof state.longest_ms === "number" && `at most ${tookText(state.longest_ms)}`,
  ];
  return (
    <section className="row" aria-label="Statistics">
      <strong>{figures.filter(Boolean).join(" · ")}</strong>
      <RunBars of="action" name={name} />
    </section>
  );
}
