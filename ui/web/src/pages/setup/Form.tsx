import { Autocomplete, Button, Checkbox, Textarea, TextInput } from "@mantine/core";
import { type UseMutationResult, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { MONO } from "../../components/form/field";
import { useNames } from "../../components/hooks/useNames";
import { Trouble } from "../../components/parts";
import { isReadOn } from "../../lib/fleet/fleet";
import { plural } from "../../lib/graphs/value";
import type { Listed } from "../../lib/setup/address";
import { type Existing, errorsOf, type FormErrors, type HostsForm, planOf } from "../../lib/setup/plan";
import { LoginFields } from "./LoginFields";
import { Preview } from "./Preview";
import { useHostList } from "./useHostList";

interface Props {
  form: HostsForm;
  onChange: (change: Partial<HostsForm>) => void;
  profiles: Existing["profiles"];
  /** What a peer has found wrong. */
  refused: FormErrors;
  begin: UseMutationResult<void, Error, Listed[]>;
}

/** Which hosts to add and how to log in, beside what was understood. */
export function Form({ form, onChange, profiles, refused, begin }: Props) {
  const nodes = useQuery(objects("node")).data ?? [];
  const clusters = useNames("cluster");
  const collector = useQuery(objects("counter")).data?.find(
    (one) => one.type === "linux" && isReadOn(one, form.cluster),
  );
  // The suggested counter of the only cluster is for all clusters.
  const isForAll = useMay("admin") && clusters.every((name) => name === form.cluster);
  const where = isForAll ? "on all hosts, also those of later clusters" : "on all hosts of the cluster";
  const [wasSent, setSent] = useState(false);
  const { hosts, leftOut, isCurrent, error } = useHostList(form.text);
  const plan = planOf(form, hosts, { nodes, profiles });
  const count = plan.hosts.filter(({ exists }) => !exists).length;
  const found = errorsOf(form, hosts, profiles);
  if (hosts.length > 0 && count === 0) {
    found.text = "These hosts exist already.";
  }
  const errors = wasSent ? found : refused;
  return (
    <form
      className="add-hosts"
      aria-label="Add hosts"
      onSubmit={(event) => {
        event.preventDefault();
        setSent(true);
        if (Object.keys(found).length === 0) {
          begin.mutate(hosts);
        }
      }}
    >
      <Textarea
        label="Hosts"
        description="One address on each line. Or paste an Ansible inventory, ~/.ssh/config, /etc/hosts or CSV."
        placeholder={"ops@10.0.0.11\nweb[01:20].example.org\nops@[2001:db8::1]:2222"}
        value={form.text}
        onChange={(event) => onChange({ text: event.currentTarget.value })}
        error={errors.text}
        styles={MONO}
        autosize
        minRows={4}
        maxRows={12}
        spellCheck={false}
        autoCapitalize="none"
        autoFocus
      />
      <Preview hosts={plan.hosts} leftOut={[...leftOut, ...plan.repeated]} />
      <div className="stack">
        {hosts.length <= 1 && (
          <TextInput
            label="Name (optional)"
            description="What rscaler calls a single host. By default its address."
            value={form.name}
            onChange={(event) => onChange({ name: event.currentTarget.value })}
            autoComplete="off"
            autoCapitalize="none"
          />
        )}
        <LoginFields form={form} onChange={onChange} errors={errors} profiles={profiles} />
        <Autocomplete
          label="Cluster"
          description="Hosts of a cluster share counters and triggers. A new name makes a new cluster."
          data={clusters}
          filter={form.cluster === "default" || clusters.includes(form.cluster) ? ({ options }) => options : undefined}
          value={form.cluster}
          onChange={(cluster) => onChange({ cluster })}
          error={errors.cluster}
          autoCapitalize="none"
        />
        <Checkbox
          label="Collect CPU, memory, disk and network"
          description={
            collector
              ? `The counter ${collector.name} does this on all hosts of the cluster.`
              : `For Linux, ${where}. It needs no root, and installs nothing.`
          }
          disabled={Boolean(collector)}
          checked={form.collects || Boolean(collector)}
          onChange={(event) => onChange({ collects: event.currentTarget.checked })}
        />
        <Trouble error={error} />
        <Trouble error={begin.error} />
        <div className="row wide">
          <Button type="submit" variant="filled" size="sm" loading={begin.isPending} disabled={!isCurrent}>
            {count > 0 ? `Connect to ${plural(count, "host")}` : "Connect"}
          </Button>
          <Link className="link small" to="/admin/nodes/+new">
            Add a host without connecting
          </Link>
        </div>
      </div>
    </form>
  );
}
