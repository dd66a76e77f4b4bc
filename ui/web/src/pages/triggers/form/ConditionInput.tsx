import { ActionIcon, SegmentedControl, Select, TextInput } from "@mantine/core";
import { useState } from "react";
import type { Schemas } from "../../../api/client";
import { Fold } from "../../../components/form/Fold";
import { NumberField } from "../../../components/form/NumberField";
import { Icon } from "../../../components/Icon";
import { isPlain, isReadOn } from "../../../lib/fleet/fleet";
import { exactText } from "../../../lib/graphs/value";
import { COMPARISONS } from "../../../lib/hints/hint";
import { EXAMPLES } from "../../../lib/triggers/form/examples";
import { isCondition } from "../../../lib/triggers/form/expression";
import { ANY, type Condition, type Query, queryOf } from "../../../lib/triggers/form/queries";
import { QueryInput } from "./QueryInput";
import type { TriggerFormState } from "./useTriggerForm";

interface Props {
  form: TriggerFormState;
  condition: Condition;
  at: number;
}

const HAS_RESULT = "any";

/** One condition: a counter or an expression, and what it is compared with. */
export function ConditionInput({ form, condition, at }: Props) {
  const { counters, cluster, conditions } = form;
  const query = form.queries.get(condition.counter ?? "");
  const counter = counters.find(({ name }) => name === condition.counter);
  // What was chosen for the other source, and what was compared before "has a result". Both come back on request.
  const [other, setOther] = useState<Condition | null>(null);
  const [compared, setCompared] = useState<Condition>({});
  const replace = (next: Condition) => form.set(["when", at], next);
  const change = (next: Condition) => replace({ ...condition, ...next });
  const changeQuery = (next: Query, more: Condition = {}) => {
    form.setQuery(condition.counter ?? "", next);
    if (next.isAny && !query?.isAny) {
      setCompared(condition);
      change(ANY);
    } else if (!next.isAny && query?.isAny) {
      change({ op: compared.op ?? ">", threshold: compared.threshold, recover: compared.recover, ...more });
    } else {
      change(more);
    }
  };
  const switchSource = () => {
    const begun = counter?.type === "query" ? queryOf(counter, condition) : { expr: "", unit: "", isAny: false };
    replace(other ?? (query ? { op: ">" } : { ...condition, counter: form.addQuery(begun) }));
    setOther(condition);
  };
  // The titles of examples have capitals, which the names of counters can't have.
  const choose = (name: string) => {
    const example = EXAMPLES.find(({ title }) => title === name);
    if (!example) {
      return change({ counter: name });
    }
    const isAny = isCondition(example.expr);
    change({ counter: form.addQuery({ expr: example.expr, unit: example.unit, isAny }), ...(isAny && ANY) });
    setOther(condition);
  };
  const hasLinux = counters.some((one) => one.type === "linux" && (!cluster || isReadOn(one, cluster)));
  const compare = (choice: string | null) => {
    const op = choice === HAS_RESULT ? ANY.op : ((choice ?? condition.op) as Schemas["Operator"]);
    return query ? changeQuery({ ...query, isAny: choice === HAS_RESULT }, { op }) : change({ op });
  };
  const error = (field: string) => form.errorAt(`/when/${at}/${field}`);
  const offered = counters.filter((one) => one === counter || (isPlain(one) && (!cluster || isReadOn(one, cluster))));
  const unit = query?.unit ?? counter?.unit ?? "";
  const shown = typeof condition.threshold === "number" ? exactText(condition.threshold, unit) : "";
  return (
    <section className="card pad stack" aria-label={`Condition ${at + 1}`}>
      <div className="row">
        <SegmentedControl
          size="xs"
          aria-label="Source"
          data={["Counter", "PromQL"]}
          value={query ? "PromQL" : "Counter"}
          onChange={switchSource}
        />
        {conditions.length > 1 && (
          <ActionIcon
            className="push"
            aria-label={`Remove condition ${at + 1}`}
            onClick={() => form.set(["when"], conditions.toSpliced(at, 1))}
          >
            <Icon name="trash" size={14} />
          </ActionIcon>
        )}
      </div>
      {query ? (
        <QueryInput query={query} condition={condition} error={error("counter")} onChange={changeQuery} />
      ) : (
        <Select
          aria-label="Counter"
          placeholder="Choose a counter"
          searchable
          limit={100}
          data={[
            { group: "Linux hosts", items: hasLinux ? EXAMPLES.map(({ title }) => title) : [] },
            { group: "Counters", items: offered.map(({ name }) => name) },
          ]}
          nothingFoundMessage="No such counter. For other metrics, use PromQL."
          description={counter?.type === "query" ? <code>{counter.query}</code> : counter?.description}
          inputWrapperOrder={["input", "description", "error"]}
          value={counter?.name ?? null}
          error={error("counter")}
          onChange={(name) => name && choose(name)}
        />
      )}
      <div className="trigger-inputs">
        <Select
          label="Fires if it"
          allowDeselect={false}
          data={[
            ...Object.entries(COMPARISONS).map(([value, text]) => ({ value, label: `is ${text}` })),
            ...(query ? [{ value: HAS_RESULT, label: "has a result" }] : []),
          ]}
          value={query?.isAny ? HAS_RESULT : (condition.op ?? null)}
          error={error("op")}
          onChange={compare}
        />
        {!query?.isAny && (
          <NumberField
            label="Threshold"
            placeholder={unit && `in ${unit}`}
            description={shown !== String(condition.threshold) && shown}
            inputWrapperOrder={["label", "input", "description", "error"]}
            value={condition.threshold}
            error={error("threshold")}
            onChange={(next) => form.set(["when", at, "threshold"], next)}
          />
        )}
        {query && !query.isAny && (
          <TextInput
            label="Unit (optional)"
            placeholder="%, bytes, s"
            value={query.unit}
            onChange={(event) => changeQuery({ ...query, unit: event.currentTarget.value })}
          />
        )}
      </div>
      <Details form={form} condition={condition} at={at} />
    </section>
  );
}

function Details({ form, condition: { counter, recover, instance }, at }: Props) {
  const isAny = form.queries.get(counter ?? "")?.isAny;
  return (
    <Fold title={isAny ? "Instance" : "Recovery and instance"} isNeeded={Boolean(instance) || (recover ?? "") !== ""}>
      <div className="trigger-inputs">
        {!isAny && (
          <NumberField
            label="Recovers at"
            placeholder="the threshold"
            value={recover}
            error={form.errorAt(`/when/${at}/recover`)}
            onChange={(next) => form.set(["when", at, "recover"], next)}
          />
        )}
        <TextInput
          label="Only the instance"
          placeholder="such as /var"
          value={instance ?? ""}
          error={form.errorAt(`/when/${at}/instance`)}
          onChange={(event) => form.set(["when", at, "instance"], event.currentTarget.value || undefined)}
        />
      </div>
    </Fold>
  );
}
