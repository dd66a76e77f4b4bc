import { useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import { Section } from "../../../components/parts";
import { NotifyInput } from "../../../components/receivers/NotifyInput";
import { stepFieldsIn } from "../../../lib/forms/fieldNames";
import { mistakesInCall } from "../../../lib/jobs/form";
import { asksForCluster } from "../../../lib/jobs/start";
import { type Draft, mistakesIn, needsCluster, stepsOf } from "../../../lib/schedules/form";
import { type FormProps, ObjectForm } from "../../admin/edit/ObjectForm";
import { ObjectPage } from "../../admin/ObjectPage";
import { errorAt, Inputs, MoreOptions, setAt } from "./inputs";
import "./ScheduleForm.css";
import { Times } from "./Times";
import { usePreview } from "./usePreview";
import { Work } from "./Work";

/** The fields that have inputs of their own. All others get the usual ones. */
const OWN = ["name", "cron", "time_zone", "every", "steps", "job", "with", "notify"];

export function ScheduleEditor() {
  return <ObjectPage kind="schedule" Form={ScheduleForm} />;
}

/** When a schedule runs, what it runs where, and who hears of a failure. */
function ScheduleForm({ edited, form }: FormProps) {
  const { fields, saved } = edited;
  const draft: Draft = form.state.value;
  const actions = useQuery(objects("action")).data;
  const jobs = useQuery(objects("job")).data;
  const preview = usePreview(draft);
  const state = { ...form.state, errors: new Map([...form.state.errors, ...preview.errors]) };
  const submit = () =>
    form.submit(new Map([...mistakesIn(draft, actions), ...mistakesInCall(draft, jobs, actions), ...preview.errors]));
  const own =
    stepsOf(draft).some(needsCluster) || asksForCluster(jobs?.find(({ name }) => name === draft.job))
      ? [...OWN, "cluster"]
      : OWN;
  return (
    <div className="schedule-form">
      <ObjectForm edited={edited} form={{ ...form, submit }}>
        {!saved && <Inputs fields={fields.filter(({ name }) => name === "name")} path={[]} state={state} />}
        <Section title="When it runs">
          <Times state={state} preview={preview} />
        </Section>
        <Section title="What it runs">
          <Work fields={stepFieldsIn(fields)} state={state} />
        </Section>
        <Section title="If a run fails">
          <div className="card pad">
            <NotifyInput
              value={draft.notify ? [draft.notify].flat().map(String) : undefined}
              error={errorAt(state, ["notify"])}
              onChange={(names) => setAt(state, ["notify"], names)}
            />
          </div>
        </Section>
        <MoreOptions
          title="Missed times, overlap, description and labels"
          fields={fields.filter(({ name }) => !own.includes(name))}
          path={[]}
          state={state}
        />
      </ObjectForm>
    </div>
  );
}
