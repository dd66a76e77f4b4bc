import type { Schemas } from "../../../api/client";
import { NameField } from "../../../components/form/NameField";
import { ParameterInput } from "../../../components/runs/ParameterInput";
import { toPointer, valueAt } from "../../../lib/forms/pointer";
import { ownParameters } from "../../../lib/jobs/form";
import { errorAt, type Parts, setAt } from "./inputs";

type ValueProps = Omit<Parts, "fields"> & { parameter: Schemas["Parameter"] };

/** A step of a job may leave a value to the job's parameter of the same name. */
export function ValueInJob({ parameter, path, state }: ValueProps) {
  const asked = ownParameters(state.value);
  if (asked.some(({ name }) => name === parameter.name)) {
    const passed = { ...parameter, required: false, default: null, description: "If empty, the value of the job." };
    return <Value parameter={passed} path={path} state={state} />;
  }
  return (
    <div>
      <Value parameter={parameter} path={path} state={state} />
      {valueAt(state.value, path) === undefined && (
        <button
          type="button"
          className="linkish small"
          onClick={() => setAt(state, ["parameters"], [...asked, parameter])}
        >
          Let the job ask for {parameter.name}
        </button>
      )}
    </div>
  );
}

/** Every viewer can read a schedule, so a secret parameter takes the name of a secret. */
export function Value({ parameter, path, state }: ValueProps) {
  return parameter.secret ? (
    <NameField
      kind="secret"
      label={parameter.name}
      description={parameter.description}
      required={Boolean(parameter.required)}
      placeholder="Choose a secret"
      value={String(valueAt(state.value, [...path, "secret"]) ?? "")}
      error={errorAt(state, path) || errorAt(state, [...path, "secret"])}
      onChange={(secret) => setAt(state, path, secret ? { secret } : undefined)}
    />
  ) : (
    <ParameterInput
      parameter={parameter}
      value={String(valueAt(state.value, path) ?? "")}
      error={state.errors.get(toPointer(path))}
      onChange={(text) => setAt(state, path, text || undefined)}
    />
  );
}
