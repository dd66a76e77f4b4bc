import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { events, runs } from "../../api/queries";
import { Feed } from "../../components/Feed";
import { Loaded, Section } from "../../components/parts";
import { historyPath } from "../../lib/navigation/paths";
import { runState } from "../../lib/runs/questions";
import { duration, stepText, tookText } from "../../lib/runs/runs";

const SHOWN_MAX = 30;

/** Such as `shed-load succeeded, 600 ms`. */
function resultText(run: Schemas["Run"]): string {
  const took = run.finished ? duration(run.created, run.finished, 0) : null;
  return `\`${stepText(run)} ${runState(run).replaceAll("-", " ")}\`${took === null ? "" : `, ${tookText(took)}`}`;
}

/** What has happened to a trigger, with the result of each run that it started. */
export function History({ name }: { name: string }) {
  const query = useQuery(events({ object: "trigger", name }, SHOWN_MAX));
  const started = useQuery(runs({ trigger: name }, SHOWN_MAX)).data?.items;
  const withResult = (event: Schemas["Event"]) => {
    const run = started?.find(({ id }) => id === event.run);
    return run ? { ...event, message: `${event.message}: ${resultText(run)}` } : event;
  };
  return (
    <Section
      title="History"
      more={
        <Link className="more" to={historyPath("trigger", name)}>
          All
        </Link>
      }
    >
      <Loaded query={query}>{({ items }) => <Feed items={items.map(withResult)} />}</Loaded>
    </Section>
  );
}
