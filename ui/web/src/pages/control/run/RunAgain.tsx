import { Button, Modal, PasswordInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { useNavigate } from "react-router";
import { api, fieldErrors, Once, type Schemas } from "../../../api/client";
import { objects } from "../../../api/queries";
import { sayProblem } from "../../../app/toast";
import { useStandstill } from "../../../components/hooks/useStandstill";
import { Icon } from "../../../components/Icon";
import { Trouble, Words } from "../../../components/parts";
import { Caution } from "../../../components/runs/Caution";
import { listText } from "../../../lib/graphs/value";
import { canRepeatFailed, changedActions, failedPartTexts, lostText, riskTexts } from "../../../lib/runs/again";
import { typedSecrets } from "../../../lib/runs/steps";
import type { Run } from "../Runs";

const ALL = "Run it again";
const FAILED = "Again on the failed hosts";
const AS_IT_WAS =
  "The new run repeats each action as it was when this run was created. To use later changes, start the action or job afresh.";

/** Does the same as a run that has ended in a new run: everywhere, or only where it has not succeeded. */
export function RunAgain({ run, tasks }: { run: Run; tasks: Schemas["Task"][] | undefined }) {
  const navigate = useNavigate();
  const still = useStandstill();
  const [once] = useState(() => new Once());
  const [asked, setAsked] = useState<string | null>(null);
  const secrets = typedSecrets(run);
  const changed = changedActions(run, useQuery(objects("action")).data ?? []);
  const again = useMutation({
    mutationFn: (body: Schemas["RetryRequest"]) =>
      once.ask(["again", run.id, body], (header) =>
        api.POST("/api/v1/runs/{id}/retry", { params: { path: { id: run.id }, header }, body }),
      ),
    onSuccess: (started) => {
      once.done();
      void navigate(`/runs/${started.run}`);
    },
    onError: (error) => asked === null && sayProblem(error),
    // The request may contain secrets.
    gcTime: 0,
  });
  const start = (verb: string, values = {}) => again.mutate({ failed_only: verb === FAILED, with: values });
  const close = () => {
    setAsked(null);
    again.reset();
  };
  const verbs = canRepeatFailed(run) ? [FAILED, ALL] : [ALL];
  const lost = lostText(tasks ?? []);
  const risks = riskTexts(run);
  const mustAsk = (verb: string) => verb === FAILED || lost !== null || [...secrets, ...changed, ...risks].length > 0;
  const notes = [
    ...(asked === FAILED ? failedPartTexts(run) : risks),
    ...(changed.length > 0 ? [`Changed since this run: ${listText(changed)}.`] : []),
    AS_IT_WAS,
  ];
  return (
    <>
      {verbs.map((verb) => (
        <Button
          key={verb}
          leftSection={<Icon name="retry" size={14} />}
          disabled={still !== null || !tasks}
          title={still ? `Nothing can be started without a leader: ${still.answering}.` : AS_IT_WAS}
          loading={again.isPending}
          onClick={() => (mustAsk(verb) ? setAsked(verb) : start(verb))}
        >
          {verb}
        </Button>
      ))}
      <Modal opened={asked !== null} onClose={close} title={asked} size="sm">
        {asked && (
          <Question
            notes={notes}
            warning={lost}
            names={secrets}
            error={again.error}
            isBusy={again.isPending}
            onGive={(values) => start(asked, values)}
          />
        )}
      </Modal>
    </>
  );
}

interface QuestionProps {
  notes: string[];
  warning: string | null;
  /** The secrets to enter. */
  names: string[];
  error: Error | null;
  isBusy: boolean;
  onGive: (values: Record<string, string>) => void;
}

function Question({ notes, warning, names, error, isBusy, onGive }: QuestionProps) {
  const [values, setValues] = useState<Record<string, string>>({});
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
      {[...new Set(notes)].map((note) => (
        <p key={note}>{note}</p>
      ))}
      {warning && <Caution>{warning}</Caution>}
      {names.length > 0 && <p>Secret values are erased when a run ends. Enter them again.</p>}
      {names.map((name) => (
        <PasswordInput
          key={name}
          label={name}
          required
          data-autofocus
          autoComplete="new-password"
          value={values[name] ?? ""}
          error={wrong(name) && <Words text={wrong(name) ?? ""} />}
          onChange={(event) => setValues({ ...values, [name]: event.currentTarget.value })}
        />
      ))}
      {error && !names.some(wrong) && <Trouble error={error} />}
      <div>
        <Button type="submit" variant="filled" loading={isBusy}>
          Run
        </Button>
      </div>
    </form>
  );
}
