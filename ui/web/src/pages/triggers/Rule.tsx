import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { Badge } from "../../components/parts";
import { StepList } from "../../components/runs/StepList";
import { WorkList } from "../../components/runs/WorkList";
import { plural } from "../../lib/graphs/value";
import { repairsOf } from "../../lib/jobs/jobs";
import { parseSpan, spanText } from "../../lib/time";
import { clustersText, onlyCluster } from "../../lib/triggers/clusters";
import type { Window } from "../../lib/triggers/maintenance";
import { countersOf, type Trigger } from "../../lib/triggers/triggers";
import { Receivers } from "./Receivers";
import { useRuleText } from "./RuleText";

/** What a trigger is for, and when it fires. */
export function Condition({ trigger }: { trigger: Trigger }) {
  const counters = useQuery(objects("counter")).data ?? [];
  const { text, isShortened } = useRuleText(trigger);
  const kept = parseSpan(trigger.keep_firing_for ?? "0s") ?? 0;
  const queries = counters.filter(({ name }) => countersOf(trigger).includes(name));
  return (
    <div className="anywhere">
      {trigger.description && <p>{trigger.description}</p>}
      <p className="quiet">
        Fires when <span className="mono">{text}</span> on {clustersText(trigger)}
        {trigger.per === "node" ? ", each host by itself" : ""}
        {kept > 0 && `, and keeps firing for ${spanText(kept)} afterwards`}
      </p>
      {isShortened && (
        <details className="quiet small">
          <summary>The whole expression</summary>
          <pre className="block">{trigger.expr}</pre>
        </details>
      )}
      {queries.map(
        (counter) =>
          counter.type === "query" && (
            <p key={counter.name} className="quiet small">
              {counter.name} is <code>{counter.query}</code>
            </p>
          ),
      )}
    </div>
  );
}

/** What a trigger does when it fires. `windows` are the mutes that cover it now. */
export function Rule({ trigger, windows }: { trigger: Trigger; windows: Window[] }) {
  const { steps = [] } = trigger;
  const evidence = steps.filter((step) => step.evidence);
  const rateLimits = rateLimitsText(trigger);
  return (
    <dl className="facts card pad">
      {evidence.length > 0 && (
        <>
          <dt>Evidence</dt>
          <dd>
            <StepList steps={evidence} of={{ kind: "trigger", name: trigger.name }} cluster={onlyCluster(trigger)} />
          </dd>
        </>
      )}
      {repairsOf(trigger).length > 0 && (
        <>
          <dt>Then</dt>
          <dd>
            <WorkList
              work={{ ...trigger, steps: steps.slice(evidence.length) }}
              of={{ kind: "trigger", name: trigger.name }}
              skipped={evidence.length}
              cluster={onlyCluster(trigger)}
            />{" "}
            <Held of={trigger} windows={windows} part="steps" text="does not run" />
          </dd>
        </>
      )}
      <dt>Notifies</dt>
      <dd>
        <Receivers trigger={trigger} /> <Held of={trigger} windows={windows} part="messages" text="no notifications" />
      </dd>
      {rateLimits && (
        <>
          <dt>Rate limits</dt>
          <dd>{rateLimits}</dd>
        </>
      )}
    </dl>
  );
}

function rateLimitsText({ at_once, give_up, cooldown }: Trigger): string {
  const pause = parseSpan(cooldown ?? "0s") ?? 0;
  const rateLimits = [
    pause > 0 && `a cooldown of ${spanText(pause)}`,
    at_once && `${plural(at_once, "run")} at a time`,
    give_up &&
      `gives up after ${plural(give_up.after, "run")}${give_up.per_node ? " on a host" : ""} within ${spanText(parseSpan(give_up.within) ?? 0)}`,
  ];
  return rateLimits.filter(Boolean).join(" · ");
}

function Held({ of, windows, part, text }: { of: Trigger; windows: Window[]; part: Window["only"]; text: string }) {
  const holding = windows.filter(({ only }) => !only || only === part);
  const isWhole = holding.some(({ trigger, cluster }) => trigger || (cluster && onlyCluster(of)));
  return (
    holding.length > 0 && (
      <Badge
        state="paused"
        text={`${text} ${isWhole ? "while muted" : of.expr ? "for muted alerts" : "for muted hosts"}`}
      />
    )
  );
}
