import { Button, Modal, PasswordInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useNavigate } from "react-router";
import { api, fieldErrors, Once, type Schemas } from "../../../api/client";
import { objects, retryPlan } from "../../../api/queries";
import { useStandstill } from "../../../components/hooks/useStandstill";
import { Icon } from "../../../components/Icon";
import { errorWords, Loaded, Trouble, Words } from "../../../components/parts";
import { Caution } from "../../../components/runs/Caution";
import { listText } from "../../../lib/graphs/value";
import { jobPath } from "../../../lib/navigation/paths";
import {
  changedActions,
  filledForm,
  lostText,
  REPEAT,
  type Repeat,
  repeatsOf,
  retryText,
  riskTexts,
  unfinishedHosts,
} from "../../../lib/runs/again";
import { typedSecrets } from "../../../lib/runs/steps";
import { StartForm } from "../../jobs/RunJob";
import type { Run } from "../Runs";

const AS_IT_WAS = "The new run repeats each step as it was when this run was created.";

/** Repeats a run that has ended: where it has not succeeded, or from its filled form. Nothing starts before its plan was shown. */
export function RunAgain({ run, tasks }: { run: Run; tasks: Schemas["Task"][] | undefined }) {
  const navigate = useNavigate();
  const still = useStandstill();
  const [once] = useState(() => new Once());
  const [asked, setAsked] = useState<Repeat | null>(null);
  const changed = changedActions(run, useQuery(objects("action")).data ?? []);
  const jobs = useQuery({ ...objects("job"), enabled: Boolean(run.job) });
  const job = jobs.data?.find(({ name }) => name === run.job);
  const again = useMutation({
    mutationFn: (body: Schemas["RetryRequest"]) =>
      once.ask(["again", run.id, body], (header) =>
        api.POST("/api/v1/runs/{id}/retry", { params: { path: { id: run.id }, header }, body }),
      ),
    onSuccess: (started) => {
      once.done();
      void navigate(`/runs/${started.run}`);
    },
    // The request may contain secrets.
    gcTime: 0,
  });
  const close = () => {
    setAsked(null);
    again.reset();
  };
  const wanted = filledForm(run);
  const warning = [retryText(run), lostText(tasks ?? [])].filter(Boolean).join(" ") || null;
  const verbs = repeatsOf(run, tasks ?? [], job);
  const open = (verb: Repeat) =>
    verb === REPEAT.edited && wanted ? void navigate("/run", { state: { wanted, warning } }) : setAsked(verb);
  const isFailedOnly = asked === REPEAT.failed;
  const needsForm = asked === REPEAT.edited || asked === REPEAT.startOnFailed;
  const only = asked === REPEAT.startOnFailed ? unfinishedHosts(run, tasks ?? []) : [];
  const notes = [
    ...(isFailedOnly ? [] : riskTexts(run)),
    ...(changed.length > 0 ? [`Changed since this run: ${listText(changed)}.`] : []),
    AS_IT_WAS,
  ];
  return (
    <>
      {verbs.map((verb) => (
        <Button
          key={verb}
          leftSection={<Icon name={verb === REPEAT.edited ? "edit" : "retry"} size={14} />}
          disabled={still !== null || !tasks || jobs.isLoading}
          title={still ? `Nothing can be started without a leader: ${still.answering}.` : undefined}
          onClick={() => open(verb)}
        >
          {verb}
        </Button>
      ))}
      <Modal opened={asked !== null} onClose={close} title={asked} size="lg" closeOnClickOutside={false}>
        {needsForm && job ? (
          <div className="stack">
            <Caution>{warning}</Caution>
            <p className="quiet">
              This starts the job with{" "}
              <Link className="link" to={jobPath(job.name)}>
                the steps that it has now
              </Link>
              .
            </p>
            <StartForm job={job} earlier={run} only={only} onCancel={close} />
          </div>
        ) : (
          asked && (
            <Question
              plan={retryPlan(run.id, isFailedOnly)}
              notes={notes}
              warning={warning}
              names={typedSecrets(run)}
              error={again.error}
              isBusy={again.isPending}
              onGive={(values) => again.mutate({ failed_only: isFailedOnly, with: values })}
            />
          )
        )}
      </Modal>
    </>
  );
}

interface QuestionProps {
  /** The query for a line about each step. */
  plan: ReturnType<typeof retryPlan>;
  notes: string[];
  warning: string | null;
  /** The secrets to enter. */
  names: string[];
  error: Error | null;
  isBusy: boolean;
  onGive: (values: Record<string, string>) => void;
}

function Question({ plan, notes, warning, names, error, isBusy, onGive }: QuestionProps) {
  const [values, setValues] = useState<Record<string, string>>({});
  const planned = useQuery(plan);
  const errors = fieldErrors(error);
  const wrong = (name: string) => errors.get(`/with/${name}`);
  return (
    <form
      className="stack"
      onSubmit={(event) => {
        event.preventDefault();
        onGive(values);
      }}
    >
      <Loaded query={planned} lines={2}>
        {({ steps }) => (
          <section className="card pad anywhere" aria-label="Plan">
            {steps.map((text, at) => (
              // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
              <p key={at}>
                {steps.length > 1 && <span className="quiet num">{at + 1}. </span>}
                <Words text={text} />
              </p>
            ))}
          </section>
        )}
      </Loaded>
      {[...new Set(notes)].map((note) => (
        <p key={note}>{note}</p>
      ))}
      <Caution>{warning}</Caution>
      {names.length > 0 && <p>Secret values are erased when a run ends. Enter them again.</p>}
      {names.map((name) => (
        <PasswordInput
          key={name}
          label={name}
          required
          data-autofocus
          autoComplete="new-password"
          value={values[name] ?? ""}
          error={errorWords(wrong(name))}
          onChange={(event) => setValues({ ...values, [name]: event.currentTarget.value })}
        />
      ))}
      {!names.some(wrong) && <Trouble error={error} />}
      <div>
        <Button type="submit" variant="filled" disabled={!planned.data} loading={isBusy}>
          Run
        </Button>
      </div>
    </form>
  );
}
