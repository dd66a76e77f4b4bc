import { Checkbox, Switch } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { FieldInput } from "../../components/form/FieldInput";
import { Fold } from "../../components/form/Fold";
import { type FormState, useAside } from "../../components/form/field";
import { Section } from "../../components/parts";
import { NotifyInput } from "../../components/receivers/NotifyInput";
import { partsOf } from "../../lib/forms/fieldNames";
import type { Field } from "../../lib/forms/schema";
import { ownParameters } from "../../lib/jobs/form";
import type { Job } from "../../lib/jobs/jobs";
import { mistakesInPace } from "../../lib/jobs/pace";
import { mistakesInSteps } from "../../lib/schedules/form";
import { type FormProps, ObjectForm } from "../admin/edit/ObjectForm";
import { ObjectPage } from "../admin/ObjectPage";
import { errorAt, Inputs, MoreOptions, setAt } from "../schedules/form/inputs";
import { Steps } from "../schedules/form/Steps";
import { Aside } from "./Aside";
import { PACE_FIELDS, PaceInputs } from "./PaceInputs";
import { ParameterRows } from "./ParameterRows";
import { RELEASE_FIELDS, ReleaseInputs } from "./ReleaseInputs";
import { RunJob } from "./RunJob";

/** The fields that have places of their own. All others are folded. */
const OWN = [
  "name",
  ...PACE_FIELDS,
  "description",
  "parameters",
  "steps",
  ...RELEASE_FIELDS,
  "overlap",
  "refs",
  "notify",
  "webhook",
];

export function JobEditor() {
  return <ObjectPage kind="job" Form={JobForm} />;
}

/** What a job asks for, what it runs where, and what may start it. */
function JobForm({ edited, form }: FormProps) {
  const { fields, saved } = edited;
  const { state } = form;
  const { notify, webhook, refs, overlap = "queue" } = state.value;
  const hasStartOptions =
    Boolean(webhook || refs) || overlap === "skip" || overlap === "allow" || state.errors.has("/overlap");
  const actions = useQuery(objects("action")).data;
  const passed = ownParameters(state.value).map(({ name }) => name);
  const submit = () =>
    form.submit(new Map([...mistakesInPace(state.value), ...mistakesInSteps(state.value, actions, passed)]));
  const only = (...names: string[]) => names.flatMap((name) => fields.filter((one) => one.name === name));
  return (
    <div className="job-screen">
      <ObjectForm edited={edited} form={{ ...form, submit }}>
        <Inputs fields={only(...(saved ? [] : ["name"]), "description")} path={[]} state={state} />
        <PaceInputs state={state} />
        <Section title="Steps">
          <Steps fields={only("steps").flatMap(partsOf)} state={state} isJob />
        </Section>
        <Section title="Parameters">
          <ParameterRows fields={only("parameters").flatMap(partsOf)} state={state} />
        </Section>
        <ReleaseInputs fields={only(...RELEASE_FIELDS)} state={state} />
        <Fold title="Webhook, overlapping runs and git refs" isNeeded={hasStartOptions}>
          <div className="card pad stack">
            <div className="two">
              {only("overlap").map((field) => (
                <FieldInput key={field.name} field={field} path={[field.name]} state={state} />
              ))}
              {only("refs").map((field) => (
                <Refs key={field.name} field={field} state={state} />
              ))}
            </div>
            <Webhook fields={only("webhook").flatMap(partsOf)} state={state} />
          </div>
        </Fold>
        <Fold
          title="Who is notified of approvals, and of failed runs of the webhook"
          isNeeded={Boolean(notify) || state.errors.has("/notify")}
        >
          <div className="card pad">
            <NotifyInput
              value={notify ? [notify].flat().map(String) : undefined}
              error={errorAt(state, ["notify"])}
              onChange={(names) => setAt(state, ["notify"], names)}
            />
          </div>
        </Fold>
        <MoreOptions
          title="Options of checks, and labels"
          fields={fields.filter(({ name }) => !OWN.includes(name))}
          path={[]}
          state={state}
        />
      </ObjectForm>
      <Aside job={state.value} name={saved?.name}>
        {saved && !form.edit.isDirty && <RunJob job={saved as unknown as Job} />}
      </Aside>
    </div>
  );
}

/** Without a value, an operator may choose any ref; with an empty list, none. */
function Refs({ field, state }: { field: Field; state: FormState }) {
  const { refs } = state.value;
  const isNone = Array.isArray(refs) && refs.length === 0;
  return (
    <div>
      <FieldInput field={field} path={["refs"]} state={state} />
      {(isNone || !refs) && (
        <Checkbox
          mt={8}
          label="Allow no other ref"
          checked={isNone}
          onChange={() => setAt(state, ["refs"], isNone ? undefined : [])}
        />
      )}
    </div>
  );
}

function Webhook({ fields, state }: { fields: Field[]; state: FormState }) {
  const { webhook } = state.value;
  const aside = useAside(state);
  const rank = ({ name }: Field) => ["secret", "events", "ref", "match", "with"].indexOf(name);
  const toggle = () => {
    setAt(state, ["webhook"], webhook ? undefined : (aside.get("/webhook#off") ?? {}));
    aside.set("/webhook#off", webhook);
  };
  return (
    <>
      <Switch
        label="Let a webhook start it"
        description="For GitHub, GitLab, Alertmanager and other programs. After saving, the page of the job shows the URL."
        checked={Boolean(webhook)}
        error={errorAt(state, ["webhook"])}
        onChange={toggle}
      />
      {Boolean(webhook) && (
        <Inputs fields={fields.toSorted((a, b) => rank(a) - rank(b))} path={["webhook"]} state={state} />
      )}
    </>
  );
}
