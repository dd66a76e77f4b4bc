import { useState } from "react";
import { Link } from "react-router";
import { Badge, Empty, When, Words } from "../../components/parts";
import { decisionText, inputsText, type Scaling } from "../../lib/fleet/scaling";
import "./Decisions.css";

const SHOWN_MAX = 10;

/** The last decisions about the size of a cluster, with their reasons. */
export function Decisions({ scaling }: { scaling: Scaling }) {
  const { decisions: items, failed_run: failedRun } = scaling;
  const [showsAll, setShowsAll] = useState(false);
  if (items.length === 0) {
    return <Empty title="The size has not been changed yet." />;
  }
  const growth = items.find(({ from, to, dry_run: isDry }) => to > from && !isDry);
  // If the cluster has what that decision ordered, the failed launch was a replacement.
  const unfilled = typeof failedRun === "number" && growth && scaling.actual < growth.to && growth;
  return (
    <ul className="feed">
      {items.slice(0, showsAll ? items.length : SHOWN_MAX).map(({ at, from, to, reason, inputs, dry_run: isDry }) => (
        <li key={`${at} ${from} ${to}`}>
          <When at={at} />
          <p>
            <strong>{decisionText(from, to, isDry)}:</strong> <Words text={reason} />
            <span className="quiet num">
              {" "}
              · {from} → {to}
            </span>
            {unfilled && unfilled.at === at && (
              <>
                {" "}
                <Link to={`/runs/${failedRun}`}>
                  <Badge state="failed" text="launch failed" />
                </Link>
              </>
            )}
            {inputs.length > 0 && (
              <>
                <br />
                <span className="quiet small">At that time, {inputsText(inputs)}.</span>
              </>
            )}
          </p>
        </li>
      ))}
      {items.length > SHOWN_MAX && !showsAll && (
        <li>
          <span />
          <button type="button" className="linkish" style={{ textAlign: "left" }} onClick={() => setShowsAll(true)}>
            and {items.length - SHOWN_MAX} more
          </button>
        </li>
      )}
    </ul>
  );
}
