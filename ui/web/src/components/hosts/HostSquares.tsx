import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { useMay } from "../../api/rights";
import { scaling } from "../../api/scaling";
import { type Host, troubleText, worstFirst } from "../../lib/fleet/nodes";
import { squaresOf } from "../../lib/fleet/squares";
import { countText } from "../../lib/graphs/value";
import "./HostSquares.css";

/** A cluster with up to so many hosts has a square for each. */
const SQUARES_MAX = 60;
/** A larger one shows only its worst hosts, so that it doesn't push the other clusters off the screen. */
const WORST_MAX = 24;

/** A square for each host of a cluster, in the colour of its state. */
export function HostSquares({ cluster, hosts }: { cluster: string; hosts: Host[] }) {
  const enabled = useMay("viewer", { cluster });
  // If not all fit, trouble must not be among those that are left out.
  const ordered = hosts.length > SQUARES_MAX ? worstFirst(hosts) : hosts;
  const squares = squaresOf(cluster, ordered, useQuery({ ...scaling(cluster), enabled }).data?.machines ?? []);
  const shown = hosts.length > SQUARES_MAX ? squares.slice(0, WORST_MAX) : squares.slice(0, SQUARES_MAX);
  const trouble = troubleText(hosts);
  const isAllOk = hosts.every(({ health }) => health.states[0] === "ok");
  return (
    <div className="strip" role="list" aria-label={`Hosts of ${cluster}`}>
      {shown.map(({ name, to, tone, text, look }) => (
        <span role="listitem" key={name}>
          <Link to={to} className={`tone-${tone} ${look}`} title={text} aria-label={text} />
        </span>
      ))}
      {squares.length > shown.length && (
        <Link className="quiet small" to={`/?cluster=${encodeURIComponent(cluster)}`}>
          and {countText(squares.length - shown.length)} more{trouble ? `; in all ${trouble}` : isAllOk && ", all ok"}
        </Link>
      )}
    </div>
  );
}
