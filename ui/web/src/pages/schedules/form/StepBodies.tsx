import { Button, Checkbox, Input, Textarea, TextInput } from "@mantine/core";
import { type ComponentType, useRef } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../../api/client";
import { FieldInput } from "../../../components/form/FieldInput";
import { MONO } from "../../../components/form/field";
import { NameField } from "../../../components/form/NameField";
import { SpanField } from "../../../components/form/SpanField";
import { Icon } from "../../../components/Icon";
import { PromqlInput } from "../../../components/promql/PromqlInput";
import { SetHealth, WriteProbe } from "../../../components/promql/UrlCheck";
import { Definition } from "../../../components/runs/Definition";
import { ownParameters, unknownVariables } from "../../../lib/jobs/form";
import { withPace } from "../../../lib/jobs/pace";
import { choosesHosts, parametersOf, type Step, type StepKind, stepsOf } from "../../../lib/schedules/form";
import { errorAt, type Parts, setAt } from "./inputs";
import type { Owner } from "./Target";
import { Value, ValueInJob } from "./Values";

export interface StepProps extends Parts, Owner {
  step: Step;
  at: number;
  /** Whether it was just added, so that it gets the focus. */
  isAdded: boolean;
  actions: Schemas["Action"][];
  onFresh: () => void;
}

/** The inputs that only steps of one kind have. */
export const BODIES: Record<StepKind, ComponentType<StepProps>> = {
  script: Script,
  verify: Check,
  reboot: Reboot,
  action: SavedAction,
};

function Script(props: StepProps) {
  const { step, isAdded, fields, path, state } = props;
  const { script, sudo } = step;
  const field = fields.find(({ name }) => name === "script");
  const isStored = typeof script === "object" && script !== null;
  const set = (name: string, value: unknown) => setAt(state, [...path, name], value);
  return (
    <>
      {isStored && field ? (
        <FieldInput field={field} path={[...path, "script"]} state={state} />
      ) : (
        <Textarea
          aria-label="Script"
          placeholder={`# A first comment names the step\n${props.isTrigger ? 'du -xsh "$RSCALER_LABEL_mountpoint"/*' : '/opt/app/install "$version"'}`}
          autosize
          autoFocus={isAdded}
          spellCheck={false}
          autoCapitalize="off"
          minRows={2}
          maxRows={24}
          styles={MONO}
          value={String(script ?? "")}
          error={errorAt(state, [...path, "script"])}
          onChange={(event) => set("script", event.currentTarget.value)}
        />
      )}
      <div className="step-options">
        <Checkbox label="With sudo" checked={Boolean(sudo)} onChange={() => set("sudo", sudo ? undefined : true)} />
        {sudo && (
          <TextInput
            label="as user"
            placeholder="root"
            value={sudo === true ? "" : sudo}
            error={errorAt(state, [...path, "sudo"])}
            onChange={(event) => set("sudo", event.currentTarget.value.trim() || true)}
          />
        )}
        <Offers {...props} />
        {!script && (
          <button type="button" className="linkish small push" onClick={() => set("script", { file: "" })}>
            Take it from a stored file
          </button>
        )}
      </div>
    </>
  );
}

const OFFERS_MAX = 5;

/** Offers to make parameters of the variables that a script of a job reads. */
function Offers({ at, actions, state, isJob }: StepProps) {
  return (isJob ? unknownVariables(state.value, at, actions) : []).slice(0, OFFERS_MAX).map((parameter) => (
    <Button
      key={parameter.name}
      size="compact-xs"
      h={24}
      c="var(--accent)"
      leftSection={<Icon name="plus" size={12} />}
      onClick={() => setAt(state, ["parameters"], [...ownParameters(state.value), parameter])}
    >
      Make ${parameter.name} a parameter
    </Button>
  ));
}

function Check({ step, at, path, state, isJob }: StepProps) {
  const { strict: _strict, requests: _requests, ...plain } = step;
  const isRelease = Boolean(state.value["release"]);
  const isStrict = step.strict ?? (isRelease || Boolean(step.requests));
  const toggleStrict = () =>
    setAt(state, path, isStrict ? { ...plain, ...(isRelease && { strict: false }) } : { ...step, strict: true });
  // A job checks the health of each changed host by itself, so it needs no step for that.
  const checkHosts = () =>
    state.onChange({
      ...withPace(state.value, "checks", true),
      steps: stepsOf(state.value).filter((_, index) => index !== at || step.verify),
    });
  return (
    <>
      <Input.Wrapper error={errorAt(state, [...path, "verify"])}>
        <PromqlInput
          label="Condition"
          value={String(step.verify ?? "")}
          onChange={(text) => setAt(state, [...path, "verify"], text)}
        />
        {isJob ? (
          <SetHealth cluster={state.value["cluster"]} onDone={checkHosts} />
        ) : (
          <WriteProbe cluster={state.value["cluster"]} onWrite={(verify) => setAt(state, path, { ...plain, verify })} />
        )}
      </Input.Wrapper>
      <div className="step-options">
        <SpanField
          label="Must hold for"
          placeholder="one new reading"
          value={step.for}
          error={errorAt(state, [...path, "for"])}
          onChange={(span) => setAt(state, [...path, "for"], span || undefined)}
        />
        <span className="quiet small">
          PromQL for each host, such as <code>{"rate(http_errors_total[1m]) < 0.1"}</code> or{" "}
          <code>{"$errors < 1"}</code>. Without data, the check does not pass.
        </span>
      </div>
      <Checkbox
        label="Fail at the first bad reading"
        description="Only what happens after the step has begun counts."
        checked={isStrict}
        error={errorAt(state, [...path, "strict"])}
        onChange={toggleStrict}
      />
      {(isStrict || step.requests) && (
        <Input.Wrapper
          label="Enough requests"
          description="Such as sum(increase(http_requests_total[5m])) >= 20. If empty, an idle host can pass."
          error={errorAt(state, [...path, "requests"])}
        >
          <PromqlInput
            label="Enough requests"
            value={String(step.requests ?? "")}
            onChange={(text) => setAt(state, [...path, "requests"], text || undefined)}
          />
        </Input.Wrapper>
      )}
    </>
  );
}

function Reboot({ step, path, state }: StepProps) {
  return (
    <Checkbox
      label="Only hosts that ask for a reboot"
      description="The step waits until each host has booted and a login works."
      checked={step.reboot !== true}
      error={errorAt(state, [...path, "reboot"])}
      onChange={() => setAt(state, [...path, "reboot"], step.reboot === true ? "if-required" : true)}
    />
  );
}

function SavedAction(props: StepProps) {
  const { step, actions, path, state, isJob, onFresh } = props;
  const action = actions.find(({ name }) => name === step.action);
  const parameters = parametersOf(step.action, actions);
  const ValueInput = isJob ? ValueInJob : Value;
  // The values that the chosen action does not ask for. They come back with one that does.
  const aside = useRef<Step["with"]>({});
  const choose = (name: string) => {
    const asked = new Set(parametersOf(name, actions).map((one) => one.name));
    const { with: given, ...rest } = step;
    const all = Object.entries({ ...aside.current, ...given });
    const kept = all.filter(([key]) => asked.has(key));
    aside.current = Object.fromEntries(all.filter(([key]) => !asked.has(key)));
    if (!step.target && !choosesHosts(action)) {
      onFresh();
    }
    setAt(state, path, { ...rest, action: name, ...(kept.length > 0 && { with: Object.fromEntries(kept) }) });
  };
  return (
    <>
      <div className="step-options">
        <NameField
          kind="action"
          label="Action"
          required
          placeholder="Choose an action"
          value={String(step.action ?? "")}
          error={errorAt(state, [...path, "action"])}
          onChange={choose}
        />
        {action && (
          <Link className="link small" to={`/admin/actions/${encodeURIComponent(action.name)}`} target="_blank">
            Edit it in a new tab
          </Link>
        )}
        <Offers {...props} />
      </div>
      {/* Its parameters have inputs below. */}
      {action && <Definition action={{ ...action, parameters: [] }} />}
      {parameters.length > 0 && (
        <fieldset className="field-group">
          <legend>Parameters</legend>
          <div className="two">
            {parameters.map((one) => (
              <ValueInput key={one.name} parameter={one} path={[...path, "with", one.name]} state={state} />
            ))}
          </div>
        </fieldset>
      )}
    </>
  );
}
