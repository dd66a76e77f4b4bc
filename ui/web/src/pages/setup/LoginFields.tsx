import { Button, FileButton, PasswordInput, SegmentedControl, Select, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useRef } from "react";
import { say, sayProblem } from "../../app/toast";
import { CopyBlock } from "../../components/CopyBlock";
import { Masked } from "../../components/form/Masked";
import { authorizeCommand, KEY_BYTES_MAX, MADE_KEY_SECRET, needsPassphrase } from "../../lib/setup/key";
import type { Existing, FormErrors, HostsForm } from "../../lib/setup/plan";
import { textOfFile } from "../../lib/uploads";
import { requestMadeKey } from "./AuthorizeKey";

interface Props {
  form: HostsForm;
  onChange: (change: Partial<HostsForm>) => void;
  errors: FormErrors;
}

const WAYS = [
  { value: "profile", label: "With an SSH profile" },
  { value: "key", label: "With a new key" },
];

/** How peers log in to the new hosts. */
export function LoginFields({ profiles, ...props }: Props & Pick<Existing, "profiles">) {
  const { form, onChange, errors } = props;
  return (
    <>
      {(profiles.length > 0 || form.profile !== null) && (
        <SegmentedControl
          size="xs"
          aria-label="How to log in"
          data={WAYS}
          value={form.profile === null ? "key" : "profile"}
          onChange={(way) =>
            onChange(
              way === "key" ? { profile: null, lastProfile: form.profile ?? "" } : { profile: form.lastProfile ?? "" },
            )
          }
        />
      )}
      {form.profile === null ? (
        <KeyFields {...props} />
      ) : (
        <Select
          label="SSH profile"
          searchable
          data={profiles.map(({ name, user }) => ({
            value: name,
            label: name === user ? name : `${name} (as ${user})`,
          }))}
          value={form.profile || null}
          onChange={(profile) => onChange({ profile: profile ?? "" })}
          error={errors.profile}
        />
      )}
    </>
  );
}

function KeyFields(props: Props) {
  const { form, onChange, errors } = props;
  return (
    <>
      <TextInput
        label="User"
        description="Only needed for addresses without a user."
        value={form.user}
        onChange={(event) => onChange({ user: event.currentTarget.value.trim() })}
        error={errors.user}
        autoComplete="off"
        autoCapitalize="none"
      />
      {form.publicKey ? <MadeKey publicKey={form.publicKey} onChange={onChange} /> : <OwnKey {...props} />}
    </>
  );
}

function MadeKey({ publicKey, onChange }: { publicKey: string } & Pick<Props, "onChange">) {
  return (
    <section className="card pad stack" aria-label="The new key">
      <strong>Run this line on each host, as the user that rscaler logs in as</strong>
      <CopyBlock text={authorizeCommand(publicKey)} />
      <p className="quiet small">
        The private key stays in rscaler, as the secret {MADE_KEY_SECRET}.{" "}
        <button type="button" className="linkish" onClick={() => onChange({ publicKey: undefined })}>
          Use your own key instead
        </button>
      </p>
    </section>
  );
}

function OwnKey({ form, onChange, errors }: Props) {
  const make = useMutation({
    mutationFn: requestMadeKey,
    onSuccess: ({ public_key }) => onChange({ publicKey: public_key }),
    onError: sayProblem,
  });
  const reset = useRef<() => void>(null);
  const read = (file: File | null) => {
    if (file && file.size > KEY_BYTES_MAX) {
      say(`${file.name} is too large for a private key.`, true);
    } else if (file) {
      textOfFile(file).then((key) => onChange({ key }), sayProblem);
    }
    // Otherwise the same file could not be chosen again.
    reset.current?.();
  };
  return (
    <>
      <Masked
        label="Private key"
        description="A key that the hosts accept, such as ~/.ssh/id_ed25519. It is stored encrypted, and never shown again."
        value={form.key}
        onChange={(event) => onChange({ key: event.currentTarget.value })}
        error={errors.key}
        inputContainer={(input) => (
          <div className="key-input">
            {input}
            <FileButton onChange={read} resetRef={reset}>
              {(button) => (
                <Button {...button} size="sm">
                  From a file
                </Button>
              )}
            </FileButton>
            <Button size="sm" loading={make.isPending} onClick={() => make.mutate()}>
              Make a key
            </Button>
          </div>
        )}
      />
      {needsPassphrase(form.key) && (
        <PasswordInput
          label="Passphrase"
          value={form.passphrase}
          onChange={(event) => onChange({ passphrase: event.currentTarget.value })}
          error={errors.passphrase}
          autoComplete="new-password"
        />
      )}
    </>
  );
}
