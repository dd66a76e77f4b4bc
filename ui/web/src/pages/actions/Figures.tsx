import { Tooltip } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { actionStates } from "../../api/actions";
import { Loaded, When } from "../../components/parts";
import { LastRun } from "../../components/runs/LastRun";
import { lastRuns } from "../../components/runs/LastRuns";
import { durationsOf, successRate } from "../../lib/runs/actions";
import { tookText } from "../../lib/runs/runs";
import { toneOf } from "../../lib/tone";
import "./Actions.css";

const BARS_MAX = 40;

function timeText(ms: number | null | undefined): string {
  return typeof ms === "number" ? tookText(ms) : "–";
}

/** How often an action ran, how that went and how long it took. Nothing if it has no runs. */
export function Figures({ name }: { name: string }) {
  const query = useQuery(actionStates);
  const state = query.data?.find((one) => one.name === name);
  if (!state?.runs) {
    return <Loaded query={query}>{() => null}</Loaded>;
  }
  const rate = successRate(state);
  const figures = {
    Runs: state.runs,
    "Success rate": rate === null ? "–" : `${rate} %`,
    Failed: state.failed,
    "Median duration": timeText(state.median_ms),
    Longest: timeText(state.longest_ms),
    "Last run": <LastRun run={state.last_run} />,
  };
  return (
    <section className="card pad stack" aria-label="Statistics">
      <dl className="action-figures">
        {Object.entries(figures).map(([title, figure]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>{figure}</dd>
          </div>
        ))}
      </dl>
      <Durations name={name} />
    </section>
  );
}

/** A bar for each of the last runs: as high as it took long, in the colour of its result. */
function Durations({ name }: { name: string }) {
  const runs = useQuery(lastRuns("action", name)).data?.items ?? [];
  const bars = durationsOf(runs).slice(0, BARS_MAX);
  const longest = Math.max(1, ...bars.map(({ ms }) => ms));
  if (bars.length < 2) {
    return null;
  }
  return (
    <div>
      <p className="row quiet small">
        <span className="num">{tookText(longest)}</span>
        <span className="push">
          Last {bars.length} runs{runs.some(({ steps }) => steps.length > 1) && " without other steps"}, the newest on
          the right
        </span>
      </p>
      <div className="durations">
        {bars.map(({ id, state, created, ms }) => {
          const text = `Run ${id}: ${state}, ${tookText(ms)}`;
          return (
            <Tooltip
              key={id}
              label={
                <>
                  {text} · <When at={created} as="moment" />
                </>
              }
            >
              <Link to={`/runs/${id}`} aria-label={text} className={`tone-${toneOf(state)}`}>
                <span style={{ height: `${(100 * ms) / longest}%` }} />
              </Link>
            </Tooltip>
          );
        })}
      </div>
    </div>
  );
}
