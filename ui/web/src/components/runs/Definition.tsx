import { Fragment } from "react";
import type { Action } from "../../lib/runs/actions";
import { definitionOf } from "../../lib/runs/details";
import { parameterText } from "../../lib/runs/steps";

/** What an action does: its script, options and parameters. */
export function Definition({ action }: { action: Action }) {
  const { script, options } = definitionOf(action);
  const { parameters = [] } = action;
  return (
    <div className="card pad stack" style={{ overflowWrap: "anywhere" }}>
      {script !== null && (
        <pre className="block" tabIndex={0}>
          {script}
        </pre>
      )}
      {options.length > 0 && <p className={script === null ? undefined : "quiet small"}>{options.join(" · ")}</p>}
      {parameters.length > 0 && (
        <dl className="facts">
          {parameters.map((one) => (
            <Fragment key={one.name}>
              <dt>
                <code>{one.name}</code>
              </dt>
              <dd>{parameterText(one)}</dd>
            </Fragment>
          ))}
        </dl>
      )}
    </div>
  );
}
