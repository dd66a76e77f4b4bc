import { Link } from "react-router";
import type { Schemas } from "../api/client";
import { eventTone, type News } from "../lib/plane/events";
import { personOf } from "../lib/plane/rights";
import { eventText } from "../lib/plane/wording";
import { Empty, When, Words } from "./parts";
import "./Feed.css";

/** Events, the newest first. */
export function Feed({ items }: { items: (Schemas["Event"] & Partial<News>)[] }) {
  if (items.length === 0) {
    return <Empty title="Nothing has happened yet." />;
  }
  return (
    <ul className="feed">
      {items.map((event) => (
        <li key={event.id}>
          <When at={event.at} />
          <p>
            <span className={`dot tone-${eventTone(event)}`} style={{ marginRight: 7 }} />
            {event.run ? (
              <Link to={`/runs/${event.run}`}>
                <Words text={eventText(event)} />
              </Link>
            ) : (
              <Words text={eventText(event)} />
            )}
            {(event.times ?? 1) > 1 && <span className="quiet"> · changed {event.times} times</span>}
            {event.others && <span className="quiet"> · and {event.others} other hosts</span>}
            {/^(user|token|oidc)\//.test(event.actor) && <span className="quiet"> · {personOf(event.actor)}</span>}
          </p>
        </li>
      ))}
    </ul>
  );
}
