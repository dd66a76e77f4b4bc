import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../../api/client";
import { objects } from "../../../api/queries";
import { ParameterInput } from "../../../components/runs/ParameterInput";
import type { Wanted } from "../../../lib/runs/newRun";
import type { Part } from "./part";

type Parameter = Schemas["Parameter"];

/** The parameters of the action that is chosen. */
export function useParameters({ kind, action }: Wanted): Parameter[] {
  const actions = useQuery(objects("action")).data;
  return (kind === "action" && actions?.find(({ name }) => name === action)?.parameters) || [];
}

/** An input for each parameter of the action. */
export function Parameters({ parameters, wanted: { values }, set, wrong }: Part & { parameters: Parameter[] }) {
  return (
    parameters.length > 0 && (
      <fieldset className="field-group">
        <legend>Parameters</legend>
        <div className="two">
          {parameters.map((one) => (
            <ParameterInput
              key={one.name}
              parameter={one}
              value={values[one.name] ?? ""}
              error={wrong(`with/${one.name}`)}
              onChange={(text) => set({ values: { ...values, [one.name]: text } })}
            />
          ))}
        </div>
      </fieldset>
    )
  );
}
