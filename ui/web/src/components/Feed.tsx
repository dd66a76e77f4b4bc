import { Link } from "react-router";
import type { Schemas } from "../api/client";
import { eventTone } from "../lib/plane/events";
import { personOf } from "../lib/plane/rights";
import { eventText } from "../lib/plane/wording";
import { Empty, When, Words } from "./parts";
import "./Feed.css";

/** Events, the newest first. */
export function Feed({ items }: { items: Schemas["Event"][] }) {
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
            {/^(user|token|oidc)\//.test(event.actor) && <span className="quiet"> · {personOf(event.actor)}</span>}
          </p>
        </li>
      ))}
    </ul>
  );
}
