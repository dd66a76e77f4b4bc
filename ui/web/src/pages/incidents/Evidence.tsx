import { Link } from "react-router";
import { Words } from "../../components/parts";
import type { Incident } from "../../lib/incidents/incidents";
import type { Entry } from "../../lib/incidents/timeline";
import { plainText } from "../../lib/output/ansi";

/** What was collected when it first fired. The timeline also has the evidence of later alerts. */
export function firstEvidence({ timeline = [] }: Incident): Entry[] {
  const all = timeline.filter(({ type }) => type === "evidence");
  return all.filter(({ run }) => run === all[0]?.run);
}

export function Evidence({ entries }: { entries: Entry[] }) {
  return (
    <section className="card pad incident-evidence" aria-label="Evidence">
      {entries.map((entry, index) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: entries have no id, and share their time
        <div key={index}>
          <div className="row nowrap measure-head">
            <p>
              <Words text={entry.text} />
            </p>
            <Link className="link small push" to={`/runs/${entry.run}`}>
              Run {entry.run}
            </Link>
          </div>
          {entry.output && (
            <pre className="block" tabIndex={0}>
              {plainText(entry.output).trimEnd()}
            </pre>
          )}
        </div>
      ))}
    </section>
  );
}
