import { useState } from "react";
import { Link } from "react-router";
import { usePrefs } from "../../app/prefs";
import { Icon } from "../../components/Icon";
import { When, Words } from "../../components/parts";
import type { Incident } from "../../lib/incidents/incidents";
import { type Entry, lastRepair, oldEdits, toneOfEntry } from "../../lib/incidents/timeline";
import { plainText } from "../../lib/output/ansi";
import { inputText } from "../../lib/time";

/** What has happened, oldest first. The output of the last repair is unfolded from the start. */
export function Timeline({ incident }: { incident: Incident }) {
  const { timeline = [], fired } = incident;
  const { zone } = usePrefs();
  const repair = lastRepair(incident);
  const [showsAll, setShowsAll] = useState(false);
  const folded = showsAll ? [] : oldEdits(incident);
  const dayOf = (at: string) => inputText(Date.parse(at), zone).slice(0, 10);
  const isOneDay = timeline.every(({ at }) => dayOf(at) === dayOf(fired));
  return (
    <ol className="card timeline" aria-label="Timeline">
      {folded.length > 0 && (
        <li>
          <button type="button" className="linkish" onClick={() => setShowsAll(true)}>
            Show {folded.length} earlier changes
          </button>
        </li>
      )}
      {timeline.map(
        (entry, index) =>
          !folded.includes(entry) && (
            // biome-ignore lint/suspicious/noArrayIndexKey: entries have no id, and may share their time and type
            <li key={index}>
              <When at={entry.at} as={isOneDay ? "clock" : "moment"} />
              <span className={`dot tone-${toneOfEntry(entry)}`} />
              <Text entry={entry} startsOpen={entry === repair} />
            </li>
          ),
      )}
    </ol>
  );
}

function Text({ entry, startsOpen }: { entry: Entry; startsOpen: boolean }) {
  const { output, run } = entry;
  const [chosen, setOpen] = useState<boolean>();
  const isOpen = chosen ?? startsOpen;
  const words = <Words text={entry.text} />;
  return (
    <>
      <p>
        {output ? (
          <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
            <span>{words}</span>
            <Icon name={isOpen ? "up" : "down"} size={14} />
          </button>
        ) : (
          words
        )}
      </p>
      {typeof run === "number" && (
        <Link className="link small" to={`/runs/${run}`}>
          {entry.type === "message" ? "Delivery" : `Run ${run}`}
        </Link>
      )}
      {output && isOpen && (
        <pre className={entry.type === "evidence" ? "block evidence" : "block"} tabIndex={0}>
          {plainText(output).trimEnd()}
        </pre>
      )}
    </>
  );
}
