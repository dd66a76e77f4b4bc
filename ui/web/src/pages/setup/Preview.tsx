import { Words } from "../../components/parts";
import { listText, plural } from "../../lib/graphs/value";
import type { Planned } from "../../lib/setup/plan";

const LEFT_OUT_MAX = 100;

/** The hosts that were read from the text, with the names that they get, and what was left out. */
export function Preview({ hosts, leftOut }: { hosts: Planned[]; leftOut: string[] }) {
  const fresh = hosts.filter(({ exists }) => !exists);
  const labels = [...new Set(fresh.flatMap(({ node }) => Object.keys(node.labels ?? {})))];
  return (
    <aside className="stack" aria-label="What was read">
      <div className="card pad stack">
        <strong>{fresh.length > 0 ? `${plural(fresh.length, "host")} to add` : "No hosts to add yet"}</strong>
        {hosts.length > 0 && (
          <ul tabIndex={0} aria-label="Hosts to add">
            {hosts.map(({ node, address, exists }) => (
              <li className="row" key={node.name}>
                {node.name}
                <span className="quiet push">
                  {exists ? `exists in ${node.cluster}, stays as it is` : <code>{address}</code>}
                </span>
              </li>
            ))}
          </ul>
        )}
        <p className="quiet small">
          {labels.length > 0 && `Groups become labels: ${listText(labels)}. `}
          rscaler connects over SSH. A host is added once its key is trusted and the log-in works.
        </p>
      </div>
      {leftOut.length > 0 && (
        <div className="card pad stack left-out">
          <strong>Left out</strong>
          <ul tabIndex={0} aria-label="Left out">
            {[...new Set(leftOut.slice(0, LEFT_OUT_MAX))].map((text) => (
              <li key={text}>
                <Words text={text} />
              </li>
            ))}
            {leftOut.length > LEFT_OUT_MAX && <li>and {leftOut.length - LEFT_OUT_MAX} more</li>}
          </ul>
          <p className="small">
            The command <code>rscaler import</code> reads more: labels, keys, jump hosts and large fleets.
          </p>
        </div>
      )}
    </aside>
  );
}
