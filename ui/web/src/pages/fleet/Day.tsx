import { useElementSize } from "@mantine/hooks";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { marks } from "../../api/marks";
import { useNow } from "../../app/prefs";
import { Marks } from "../../components/graph/Marks";
import { When, Words } from "../../components/parts";
import { dayMarks, dayText } from "../../lib/fleet/day";
import { sentenceOf } from "../../lib/incidents/incidents";
import { ALERTS, incidentPath } from "../../lib/navigation/paths";
import { RECENT_INCIDENTS } from "./useConcerns";
import "./Day.css";

const DAY_MS = 86_400_000;
/** Half of a mark. */
const MARGIN_PX = 12;

/** What happened in the last 24 hours, as a sentence and as marks on a line. */
export function Day() {
  const incidents = useQuery(RECENT_INCIDENTS).data;
  const range = { from: "-24h", to: "now" };
  const others = useQuery({ ...marks({ type: "release,scaling" }, range), refetchInterval: 15_000 }).data;
  const { ref, width } = useElementSize();
  const now = useNow(10_000);
  if (!incidents || !others) {
    return null;
  }
  const all = dayMarks(incidents.items, others.items);
  const to = Math.max(now, ...all.map(({ at }) => at));
  // Open incidents are listed above.
  const last = incidents.items.find(({ ended }) => ended);
  return (
    <section className="day" aria-label="The last 24 hours">
      <Link className="link" to={`${ALERTS}?from=-24h`}>
        Last 24 hours: {(incidents.next || others.next) && "at least "}
        {dayText(incidents.items, others.items)}
      </Link>
      <div className="day-line" ref={ref}>
        <Marks marks={all} from={to - DAY_MS} to={to} box={{ left: MARGIN_PX, width: width - 2 * MARGIN_PX }} />
      </div>
      {last && (
        <p className="anywhere">
          <Link className="link" to={incidentPath(last.id)}>
            Incident {last.id}
          </Link>
          , <When at={last.fired} />: <Words text={sentenceOf(last)} />
        </p>
      )}
    </section>
  );
}
