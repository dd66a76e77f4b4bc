import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { Badge, When, Words } from "../../components/parts";
import { lastMishap, type Mishap } from "../../lib/triggers/triggers";

const SHOWN_MAX = 5;

/** The last firings of a trigger after which nothing was done. */
export function Mishaps({ mishaps }: { mishaps: Mishap[] }) {
  return (
    <div className="problem" role="alert">
      {mishaps.slice(0, SHOWN_MAX).map((mishap) => (
        <p key={`${mishap.node}/${mishap.run}/${mishap.at}`}>
          It fired <When at={mishap.at} />
          {mishap.node && ` on ${mishap.node}`}, and{" "}
          {mishap.run === null ? (
            <Words text={mishap.text} />
          ) : (
            <Link to={`/runs/${mishap.run}`}>
              <Words text={mishap.text} />
            </Link>
          )}
        </p>
      ))}
      {mishaps.length > SHOWN_MAX && <p className="quiet">and {mishaps.length - SHOWN_MAX} more</p>}
    </div>
  );
}

/** Says that the last run of a trigger failed, which its state does not show. */
export function LastMishap({ state }: { state: Schemas["TriggerState"] }) {
  const last = lastMishap(state);
  if (!last) {
    return null;
  }
  const badge = <Badge state="failed" text={last.run === null ? "no run followed" : "run failed"} />;
  return (
    <span title={last.text} style={{ marginLeft: 6 }}>
      {last.run === null ? badge : <Link to={`/runs/${last.run}`}>{badge}</Link>}
    </span>
  );
}
