import { ActionIcon, Select } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import { OFFERED_MAX } from "../../../components/form/NameField";
import { Icon } from "../../../components/Icon";
import { watches } from "../../../lib/triggers/clusters";
import type { HostThreshold, Parts } from "../../../lib/triggers/form/parts";
import { ThresholdField } from "./ThresholdField";
import type { TriggerFormState } from "./useTriggerForm";

/** The hosts that have a threshold of their own. They are kept in the expression, not in a field of the trigger. */
export function HostThresholds({ form, parts }: { form: TriggerFormState; parts: Parts }) {
  const { exceptions = [] } = parts;
  const set = (next: HostThreshold[]) => form.setParts({ ...parts, exceptions: next });
  const taken = exceptions.map(({ node }) => node);
  const free = (useQuery(objects("node")).data ?? [])
    .filter(({ name, cluster }) => watches({ clusters: form.watched }, cluster) && !taken.includes(name))
    .map(({ name }) => name);
  return (
    <>
      {exceptions.map((one, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: a new row has no host yet
        <div key={`${at}/${exceptions.length}`} className="trigger-inputs host-threshold">
          <Select
            label="Except on the host"
            placeholder="Choose a host"
            searchable
            limit={OFFERED_MAX}
            allowDeselect={false}
            data={[one.node, ...free].filter(Boolean)}
            value={one.node || null}
            error={form.errorAt(`/expr/exceptions/${at}/node`)}
            onChange={(node) => set(exceptions.with(at, { ...one, node: node ?? "" }))}
          />
          <ThresholdField
            label="Its threshold"
            unit={form.unit}
            value={one.threshold}
            error={form.errorAt(`/expr/exceptions/${at}/threshold`)}
            onChange={(threshold) => set(exceptions.with(at, { ...one, threshold }))}
          />
          <ActionIcon aria-label={`Remove exception ${at + 1}`} onClick={() => set(exceptions.toSpliced(at, 1))}>
            <Icon name="trash" size={14} />
          </ActionIcon>
        </div>
      ))}
      <p className="small">
        <button type="button" className="linkish" onClick={() => set([...exceptions, { node: "" }])}>
          Use a different threshold on one host
        </button>
      </p>
    </>
  );
}
