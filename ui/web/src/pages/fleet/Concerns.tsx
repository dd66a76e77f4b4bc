import { Button } from "@mantine/core";
import { useState } from "react";
import { Link } from "react-router";
import { useMay } from "../../api/rights";
import { AcknowledgedBadge } from "../../components/AcknowledgedBadge";
import { AcknowledgeIncident } from "../../components/alerts/AcknowledgeIncident";
import { MutedBy, Unmeasured, WhyNotNotified } from "../../components/alerts/Remarks";
import { FixButton } from "../../components/fixes/FixButton";
import { useWindows } from "../../components/mutes/useWindows";
import { Badge, When, Words } from "../../components/parts";
import { listText, plural } from "../../lib/graphs/value";
import type { Concern } from "../../lib/home/concern";
import { scopeText } from "../../lib/triggers/maintenance";
import { Advice } from "./Advice";
import { useConcerns } from "./useConcerns";
import { useDismissed } from "./useDismissed";
import "./Concerns.css";

const SHOWN_MAX = 12;

interface Props {
  clusters: number;
  nodes: number;
  /** Whether the rows wait for a click, because the person came for the table of hosts. */
  isBrief?: boolean;
}

/** All that needs attention, one row each, below a sentence that sums it up. */
export function Concerns({ clusters, nodes, isBrief }: Props) {
  const { concerns: all, isComplete, gaps, advice, failing, unseen } = useConcerns();
  const [showsAll, setShowsAll] = useState(false);
  const isFolded = isBrief && !showsAll;
  const mayConfigure = useMay("admin");
  const dismissed = useDismissed();
  const concerns = all.filter((one) => !dismissed.has(one));
  const muted = useWindows().map((one) => `${one.cluster ? "cluster " : ""}${scopeText(one)}`);
  const urgent = concerns.filter((one) => !one.muted).length;
  const main = urgent === 0 && nodes > 0 ? gaps.find(({ isMinor }) => !isMinor) : undefined;
  return (
    <>
      <p className="lede">
        {urgent > 0
          ? isComplete && `${plural(urgent, "thing")} ${urgent === 1 ? "needs" : "need"} attention. `
          : nodes === 0
            ? "Nothing is watched yet. "
            : isComplete && (main ? `${main.text} ` : failing === 0 && !unseen && "All is quiet. ")}
        <span className="quiet" hidden={clusters === 0}>
          {plural(nodes, "host")} in {plural(clusters, "cluster")}
          {failing > 0 && (
            <>
              , <Link to="/outputs?failing=true">{failing} with failing readings</Link>
            </>
          )}
          .{muted.length > 0 && ` Muted: ${listText(muted, 2)}.`}
          {unseen && ` ${unseen}`}
        </span>
      </p>
      {mayConfigure && main?.act && (
        <p>
          <Button component={Link} to={main.act.to} variant="filled">
            {main.act.text}
          </Button>
        </p>
      )}
      {concerns.length > 0 && isFolded && (
        <p>
          <button type="button" className="linkish" onClick={() => setShowsAll(true)}>
            Show what needs attention
          </button>
        </p>
      )}
      {concerns.length > 0 && !isFolded && (
        <ul className="card concerns" aria-label="Needs attention">
          {concerns.slice(0, showsAll ? concerns.length : SHOWN_MAX).map((one) => (
            <Row key={one.id} concern={one} onDismiss={() => dismissed.add(one)} />
          ))}
          {concerns.length > SHOWN_MAX && !showsAll && (
            <li>
              <button type="button" className="linkish" onClick={() => setShowsAll(true)}>
                and {concerns.length - SHOWN_MAX} more
              </button>
            </li>
          )}
        </ul>
      )}
      <div>
        {gaps
          .filter((gap) => gap !== main)
          .map(({ text, act }) => (
            <p key={text}>
              {text}{" "}
              {mayConfigure && act && (
                <Link className="link" to={act.to}>
                  {act.text}
                </Link>
              )}
            </p>
          ))}
        {nodes > 0 && <Advice advice={advice} />}
      </div>
      {all.length > concerns.length && (
        <p className="quiet small">
          {all.length - concerns.length} dismissed in this browser.{" "}
          <button type="button" className="linkish" onClick={dismissed.clear}>
            Show again
          </button>
        </p>
      )}
    </>
  );
}

function Row({ concern, onDismiss }: { concern: Concern; onDismiss: () => void }) {
  const { what, to, state, cause, since, act, muted, acknowledged, unmeasured, incident, past } = concern;
  return (
    <li>
      <Badge state={state} />
      <p>
        <strong>{what}</strong>{" "}
        <span className="quiet">
          <Words text={cause} />
        </span>{" "}
        <AcknowledgedBadge by={acknowledged} /> <MutedBy name={muted} hold={concern.hold} />{" "}
        <Unmeasured since={unmeasured} />
        {incident?.why_not_notified && <br />}
        <WhyNotNotified incident={incident} />
      </p>
      <span className="quiet small row wide">
        {past && (
          <button type="button" className="linkish" aria-label={`Dismiss: ${what}`} onClick={onDismiss}>
            Dismiss
          </button>
        )}
        {since && <When at={since} />}
        {concern.trouble && <FixButton trouble={concern.trouble} />}
        {incident && <AcknowledgeIncident incident={incident} />}
      </span>
      <Button component={Link} to={to} aria-label={`${act}: ${what}`}>
        {act}
      </Button>
    </li>
  );
}
