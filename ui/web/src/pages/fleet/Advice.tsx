import { Link } from "react-router";
import { WhatToDo } from "../../components/fixes/WhatToDo";
import { Words } from "../../components/parts";
import { plural } from "../../lib/graphs/value";
import { pageOfTrouble, type Trouble } from "../../lib/incidents/troubles";

/** Standing advice. It is folded, because it can wait and may be there for good. */
export function Advice({ advice }: { advice: readonly Trouble[] }) {
  return (
    advice.length > 0 && (
      <details className="advice">
        <summary>{plural(advice.length, "piece of advice", "pieces of advice")}</summary>
        <ul className="stack">
          {advice.map((one) => (
            <li key={JSON.stringify(one)}>
              <Link className="link" to={pageOfTrouble(one)}>
                <Words text={one.message} />
              </Link>
              <WhatToDo trouble={one} />
            </li>
          ))}
        </ul>
      </details>
    )
  );
}
