import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { Badge } from "../../components/parts";
import { StepList } from "../../components/runs/StepList";
import { unitsOf } from "../../lib/fleet/fleet";
import { parseSpan, spanText } from "../../lib/time";
import { queryOf } from "../../lib/triggers/form/queries";
import type { Window } from "../../lib/triggers/maintenance";
import { conditionText, type Trigger } from "../../lib/triggers/triggers";
import { Receivers } from "./Receivers";

/** When a trigger fires, and what it does then. `windows` are the mutes that cover it now. */
export function Rule({ trigger, windows }: { trigger: Trigger; windows: Window[] }) {
  const counters = useQuery(objects("counter")).data ?? [];
  const units = unitsOf(counters);
  const { steps = [] } = trigger;
  const cooldown = parseSpan(trigger.cooldown ?? "0s") ?? 0;
  return (
    <dl className="facts">
      <dt>Fires when</dt>
      <dd>
        <span className="mono">{conditionText(trigger, units)}</span> on {trigger.cluster}
        {trigger.per === "node" ? ", each host by itself" : ""}
        {counters.map((counter) => {
          const condition = trigger.when.find((one) => one.counter === counter.name);
          const query = condition && counter.type === "query" && queryOf(counter, condition);
          return (
            query && (
              <p key={counter.name} className="quiet small">
                {counter.name} is {query.isAny && "1 for each result of "}
                <code>{query.expr}</code>
              </p>
            )
          );
        })}
      </dd>
      {steps.length > 0 && (
        <>
          <dt>Then</dt>
          <dd>
            <StepList steps={steps} cluster={trigger.cluster} />{" "}
            <Held windows={windows} part="steps" text="does not run" />
          </dd>
        </>
      )}
      <dt>Notifies</dt>
      <dd>
        <Receivers trigger={trigger} /> <Held windows={windows} part="messages" text="no messages" />
      </dd>
      <dt>Cooldown</dt>
      <dd>{cooldown > 0 ? spanText(cooldown) : "none"}</dd>
      {trigger.description && (
        <>
          <dt>About</dt>
          <dd>{trigger.description}</dd>
        </>
      )}
    </dl>
  );
}

function Held({ windows, part, text }: { windows: Window[]; part: Window["only"]; text: string }) {
  const holding = windows.filter(({ only }) => !only || only === part);
  const isWhole = holding.some(({ trigger, cluster }) => trigger || cluster);
  return holding.length > 0 && <Badge state="paused" text={`${text} ${isWhole ? "while muted" : "for muted hosts"}`} />;
}
