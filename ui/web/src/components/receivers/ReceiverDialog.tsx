import { Button, Checkbox, Modal, Radio, Select, TextInput } from "@mantine/core";
import type { Document } from "../../api/kinds";
import { useMay } from "../../api/rights";
import { isHidden, textOf } from "../../lib/receivers/draft";
import { type Input, SERVICES, type Service } from "../../lib/receivers/services";
import { Masked } from "../form/Masked";
import { Empty, errorWords, Trouble } from "../parts";
import { Tested } from "./Delivery";
import "./ReceiverDialog.css";
import { useReceiverForm } from "./useReceiverForm";

interface Props {
  opened: boolean;
  /** The action to change. Without it, a new one is made. */
  receiver?: Document;
  /** Gets the name of the receiver, if it is stored. */
  onClose: (name: string | undefined) => void;
}

type Form = ReturnType<typeof useReceiverForm>;

/** Asks only for what the chosen service needs, and tests it in place. */
export function ReceiverDialog({ opened, receiver, onClose }: Props) {
  const form = useReceiverForm(receiver);
  const mayChange = useMay("admin");
  const { saved, service } = form.draft;
  return (
    <Modal
      opened={opened}
      onClose={() => form.isSaving || onClose(saved?.name)}
      closeOnClickOutside={false}
      title={saved ? `${SERVICES[service].title} receiver ${saved.name}` : "New receiver"}
      size={500}
    >
      {mayChange ? (
        <form
          className="stack"
          noValidate
          onSubmit={(event) => {
            event.preventDefault();
            // React would pass the event on to the form that has opened the dialog.
            event.stopPropagation();
            form.submit(onClose);
          }}
        >
          <Inputs form={form} />
          <Trouble error={form.problem} />
          <Tested test={form.test} />
          <div className="row">
            <Button type="submit" size="sm" variant="filled" loading={form.isSaving}>
              {form.isDirty ? "Save" : "Done"}
            </Button>
            <Button
              size="sm"
              disabled={form.isSaving}
              loading={form.test.isPending}
              onClick={() => form.submit(form.test.mutate)}
            >
              {form.isDirty ? "Save and test" : "Test"}
            </Button>
          </div>
        </form>
      ) : (
        <Empty title="You cannot change receivers.">You need the role admin for all clusters.</Empty>
      )}
    </Modal>
  );
}

function Inputs({ form }: { form: Form }) {
  const { saved, service, name } = form.draft;
  return (
    <fieldset className="stack receiver-inputs" disabled={form.isSaving}>
      {!saved && (
        <Radio.Group label="Send messages to" value={service} onChange={(next) => form.choose(next as Service)}>
          <div className="services">
            {Object.entries(SERVICES).map(([value, { title }]) => (
              <Radio.Card key={value} value={value} className="service">
                {title}
              </Radio.Card>
            ))}
          </div>
        </Radio.Group>
      )}
      {SERVICES[service].inputs.map((input) => (
        <OneInput key={`${service}/${input.field}`} input={input} form={form} />
      ))}
      {!saved && (
        <TextInput
          label="Name"
          value={name}
          error={form.errors.get("name")}
          onChange={(event) => form.setName(event.currentTarget.value)}
        />
      )}
      {!saved &&
        form.offers.shown.map(({ key, label, description, isChosen, choose }) => (
          <Checkbox
            key={key}
            label={label}
            description={description}
            checked={isChosen}
            onChange={(event) => choose(event.currentTarget.checked)}
          />
        ))}
    </fieldset>
  );
}

function OneInput({ input, form }: { input: Input; form: Form }) {
  const { field, label, hint = "", example, options, isOptional, isSealed } = input;
  const error = form.errors.get(field);
  const common = {
    label: isOptional ? `${label} (optional)` : label,
    error: errorWords(error),
    value: textOf(form.draft, input),
    onChange: (event: { currentTarget: { value: string } }) => form.type(field, event.currentTarget.value),
    "data-autofocus": true,
  };
  if (options) {
    return (
      <Select
        {...common}
        data={Object.entries(options).map(([value, text]) => ({ value, label: text }))}
        value={common.value || Object.keys(options)[0]}
        onChange={(next) => next && form.type(field, next)}
      />
    );
  }
  return isSealed ? (
    <Masked
      {...common}
      description={`${hint} The value is stored as a secret: nobody can read it back.`}
      placeholder={isHidden(form.draft, input) ? "Stored. Paste another to replace it." : undefined}
      onKeyDown={(event) => {
        // A line break would become an unseen part of a password.
        if (event.key === "Enter") {
          event.preventDefault();
          event.currentTarget.form?.requestSubmit();
        }
      }}
    />
  ) : (
    <TextInput {...common} placeholder={example} />
  );
}
