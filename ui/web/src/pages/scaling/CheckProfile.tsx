import { Select } from "@mantine/core";
import { useState } from "react";
import { type Existing, filled, profileOf } from "../../lib/scaling/plan";
import { Check } from "./Check";
import { useCheck, useExisting } from "./useCheck";

/** Checks a machine or EC2 profile as it is saved. `source` is its `KIND/NAME`. */
export function CheckProfile({ source }: { source: string }) {
  const { existing, unread } = useExisting();
  return !unread && <Form source={source} existing={existing} />;
}

function Form({ source, existing }: { source: string; existing: Existing }) {
  const [entered, setEntered] = useState({});
  const [first, second] = existing.clusters;
  const form = filled({ source, cluster: first && !second ? first.name : "", ...entered }, existing);
  const check = useCheck(form, existing);
  const logsIn = profileOf(source)?.kind === "machine-profile";
  const choice = (field: "cluster" | "ssh", label: string, all: readonly { name: string }[]) => (
    <Select
      label={label}
      data={all.map(({ name }) => name)}
      value={form[field] || null}
      onChange={(name) => setEntered({ ...entered, [field]: name ?? "" })}
    />
  );
  return (
    <div className="card pad stack">
      {logsIn && (
        <div className="row">
          {choice("cluster", "Check in cluster", existing.clusters)}
          {choice("ssh", "Log in with", existing.sshProfiles)}
        </div>
      )}
      {(!logsIn || (form.cluster && form.ssh)) && <Check form={form} check={check} onCheck={check.begin} />}
    </div>
  );
}
