import { Button, Select, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useMemo, useState } from "react";
import { api, must } from "../../api/client";
import { Section, Trouble } from "../../components/parts";
import { limitsOf, trialOf } from "../../lib/triggers/trial";
import type { Trigger } from "../../lib/triggers/triggers";
import { TestResult } from "./TestResult";

const SINCE = ["1h", "6h", "24h", "7d"];

/** Asks when a trigger would have fired, perhaps with other thresholds. */
export function Test({ trigger }: { trigger: Trigger }) {
  const [since, setSince] = useState("1h");
  const limits = limitsOf(trigger);
  const [thresholds, setThresholds] = useState(limits.map((one) => String(one.threshold)));
  const [hold, setHold] = useState(trigger.for ?? "0s");
  const trial = useMemo(() => ({ since, ...trialOf(trigger, thresholds, hold) }), [trigger, since, thresholds, hold]);
  const { trigger: tried, wrong, left } = trial;
  const test = useMutation({ mutationFn: run });
  // An answer belongs to the values that were sent. It goes as soon as others are typed.
  const isCurrent = test.variables === trial;
  return (
    <Section title="Test against the past">
      <div className="stack">
        <div className="bar">
          <Select
            size="xs"
            w={110}
            label="The last"
            data={SINCE}
            value={since}
            onChange={(value) => setSince(value ?? "1h")}
          />
          {limits.map((one, at) => (
            <TextInput
              // biome-ignore lint/suspicious/noArrayIndexKey: conditions are known by their place
              key={at}
              size="xs"
              w={120}
              label={one.label}
              value={thresholds[at] ?? ""}
              inputMode="decimal"
              error={wrong.includes(at)}
              onChange={(event) => setThresholds(thresholds.with(at, event.currentTarget.value))}
            />
          ))}
          <TextInput
            size="xs"
            w={90}
            label="for"
            value={hold}
            error={wrong.includes(limits.length)}
            onChange={(event) => setHold(event.currentTarget.value)}
          />
          <Button variant="filled" loading={test.isPending} disabled={!tried} onClick={() => test.mutate(trial)}>
            Test
          </Button>
          <span className="quiet small" role="status">
            {tried
              ? "A test changes nothing and runs nothing."
              : "A threshold is a number such as 2.5, and a time is 30s or 5m."}
          </span>
        </div>
        {left.length > 0 && (
          <p className="small">
            The value at which this trigger resolves would still satisfy {left.join(" and ")}. So in this test it
            resolves at the threshold.
          </p>
        )}
        {isCurrent && <Trouble error={test.error} />}
        {test.data && isCurrent && tried && <TestResult trigger={tried} result={test.data} />}
      </div>
    </Section>
  );
}

function run({ since, trigger }: { since: string; trigger: Trigger | null }) {
  const { version: _v, created: _c, updated: _u, ...document } = trigger as Trigger;
  return must(
    api.POST("/api/v1/triggers/{name}/test", {
      params: { path: { name: document.name } },
      body: { since, trigger: document as unknown as Record<string, never> },
    }),
  );
}
