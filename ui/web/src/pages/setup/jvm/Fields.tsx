import { Checkbox, MultiSelect, PasswordInput, SegmentedControl, Select, Textarea, TextInput } from "@mantine/core";
import { Link } from "react-router";
import type { Schemas } from "../../../api/client";
import { Fold } from "../../../components/form/Fold";
import { MONO } from "../../../components/form/field";
import { plural } from "../../../lib/graphs/value";
import { PROCESS_HINT } from "../../../lib/hints/jvmProfile";
import { type JvmErrors, type JvmForm, type Profile, placeOptions } from "../../../lib/setup/jvm";

interface Props {
  form: JvmForm;
  onChange: (change: Partial<JvmForm>) => void;
  errors: JvmErrors;
  /** Whether a JVM has asked for a log-in. */
  needsLogin: boolean;
}

const WAYS = [
  { value: "port", label: "By its port" },
  { value: "process", label: "Without a port" },
  { value: "profile", label: "With a profile" },
];

const TRANSPORTS = [
  { value: "auto", label: "Through SSH, or else directly" },
  { value: "rmi-over-ssh", label: "JMX through SSH" },
  { value: "rmi", label: "JMX directly" },
  { value: "jolokia-over-ssh", label: "Jolokia through SSH" },
  { value: "jolokia", label: "Jolokia directly" },
];

/** Where a JVM listens, and on which hosts. */
export function Fields({ nodes, profiles, ...props }: Props & { nodes: Schemas["Node"][]; profiles: Profile[] }) {
  const { form, onChange, errors } = props;
  const way = form.profile !== null ? "profile" : form.process !== null ? "process" : "port";
  return (
    <>
      <SegmentedControl
        size="xs"
        aria-label="How to find the JVM"
        data={WAYS.filter(({ value }) => value !== "profile" || value === way || profiles.length > 0)}
        value={way}
        onChange={(next) =>
          onChange({
            profile: next === "profile" ? (profiles[0]?.name ?? "") : null,
            process: next === "process" ? "" : null,
          })
        }
      />
      {way === "process" ? (
        <TextInput
          label="Process"
          description={PROCESS_HINT}
          placeholder="such as shop.jar"
          value={form.process ?? ""}
          onChange={(event) => onChange({ process: event.currentTarget.value })}
          error={errors.process}
          autoComplete="off"
          autoCapitalize="none"
        />
      ) : way === "port" ? (
        <TextInput
          label="Port"
          description="The JVM's port for JMX. Or a whole URL, with {host} for the address of each host."
          placeholder="such as 9010"
          value={form.address}
          onChange={(event) => onChange({ address: event.currentTarget.value })}
          error={errors.address}
          autoComplete="off"
          autoCapitalize="none"
          autoFocus
        />
      ) : (
        <Select
          label="JVM profile"
          searchable
          data={profiles.map(({ name, port, url, process }) => ({
            value: name,
            label: `${name} (${process ?? url ?? `port ${port}`})`,
          }))}
          value={form.profile || null}
          onChange={(profile) => onChange({ profile: profile ?? "" })}
          error={errors.profile}
        />
      )}
      <MultiSelect
        label="Hosts"
        description="The JVM is added only to the hosts on which it answers."
        placeholder={
          form.places.length > 0 ? "" : nodes.length > 1 ? `All ${plural(nodes.length, "host")}` : nodes[0]?.name
        }
        searchable
        limit={100}
        data={placeOptions(nodes)}
        value={form.places}
        onChange={(places) => onChange({ places })}
        error={errors.places}
      />
      {way === "port" && <Connection {...props} />}
    </>
  );
}

function Connection({ form, onChange, errors, needsLogin }: Props) {
  const hasTls = form.tls || form.address.trim().startsWith("https:");
  const isUsed = Boolean(form.user || form.password) || hasTls || form.transport !== "auto";
  return (
    <Fold title="Log-in, TLS and Jolokia" isNeeded={isUsed || needsLogin}>
      <Select
        label="Connection"
        description="Through SSH, no other port must be open. Jolokia needs its agent in the JVM."
        allowDeselect={false}
        data={TRANSPORTS}
        value={form.transport}
        onChange={(transport) => onChange({ transport: transport as JvmForm["transport"] })}
      />
      <TextInput
        label="User"
        description="Only if the JVM asks for a log-in."
        value={form.user}
        onChange={(event) => onChange({ user: event.currentTarget.value.trim() })}
        error={errors.user}
        autoComplete="off"
        autoCapitalize="none"
      />
      <PasswordInput
        label="Password"
        description="It is stored encrypted, and never shown again."
        value={form.password}
        onChange={(event) => onChange({ password: event.currentTarget.value })}
        error={errors.password}
        autoComplete="new-password"
      />
      <Checkbox label="Use TLS" checked={hasTls} onChange={(event) => onChange({ tls: event.currentTarget.checked })} />
      {hasTls && (
        <Textarea
          label="Certificates to trust"
          description={
            <>
              As PEM. If empty, those that Java or the system trusts. For a key store, or another name in the
              certificate,{" "}
              <Link className="link" to="/admin/jvm-profiles/+new">
                create a JVM profile
              </Link>
              .
            </>
          }
          value={form.certificates}
          onChange={(event) => onChange({ certificates: event.currentTarget.value })}
          styles={MONO}
          rows={4}
          spellCheck={false}
        />
      )}
    </Fold>
  );
}
