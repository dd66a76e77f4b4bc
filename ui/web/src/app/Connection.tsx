import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { elsewhere, useLive } from "../api/live";
import { peers } from "../api/queries";
import { useHasOnlyJobs } from "../api/rights";
import { useSession } from "../api/session";
import { steadiness } from "../api/steadiness";
import { useStandstill } from "../components/hooks/useStandstill";
import { When } from "../components/parts";
import { useNow } from "./prefs";
import "./Connection.css";

/** Which peer serves the page, whether the page gets live updates from it, and whether the control plane is steady. */
export function Connection() {
  const live = useLive();
  const session = useSession();
  const all = useQuery(peers).data ?? [];
  const here = all.find((peer) => session.phase === "in" && peer.id === session.session.peer);
  const alive = all.filter((peer) => peer.alive).length;
  const disturbances = useQuery({ ...steadiness, enabled: !useHasOnlyJobs() }).data;
  const warning = disturbances?.unsteady ? `. The control plane is unsteady: ${disturbances.message}` : "";
  const isTroubled = live.unready !== null || live.refused !== null || warning !== "";
  const { tone, words } = {
    joining: { tone: "idle", words: "connecting" },
    live: { tone: isTroubled ? "pending" : "ok", words: live.refused === null ? "live" : "not live" },
    lost: { tone: "firing", words: "not connected" },
  }[live.phase];
  const title = `This page is ${words}; it comes from peer ${here?.name ?? ""}${warning}`;
  return (
    <Link to="/peers" className="item" title={title}>
      <span className={`dot tone-${tone}`} style={{ margin: "0 4.5px" }} />
      <span>{here?.name ?? "peer"}</span>
      <span className="push small num">
        {words === "live" && warning ? "unsteady" : words}
        {all.length > 0 && ` · ${alive}/${all.length}`}
      </span>
    </Link>
  );
}

/** Warns if the peer does not answer or is not ready, or if there is no leader, and offers other peers. */
export function Trouble() {
  const live = useLive();
  const still = useStandstill();
  const now = useNow(1000);
  const session = useSession();
  const all = useQuery(peers).data ?? [];
  const here = all.find((peer) => session.phase === "in" && peer.id === session.session.peer)?.name ?? "This peer";
  if (live.phase !== "lost" && live.unready === null && !still) {
    return live.refused === null ? null : (
      <div className="banner" role="alert">
        <span>
          <strong>This page is updated only every 15 seconds:</strong> {live.refused}. Other tabs count, too.
        </span>
      </div>
    );
  }
  const seconds = Math.max(0, Math.round((now - live.since) / 1000));
  const isHeld = live.phase === "lost" && live.next !== null && live.stays;
  return (
    <div className="banner" role="alert">
      {isHeld ? (
        <span>
          <strong>{here} does not answer.</strong> This page stays here because you have unsaved text.
        </span>
      ) : live.phase === "lost" ? (
        <span>
          <strong>
            {here} has not responded for {seconds} s.
          </strong>{" "}
          {live.next ? `Switching to ${live.next.name}…` : "Trying again, and looking for another peer."}
        </span>
      ) : still ? (
        <span>
          <strong>No leader: {still.answering}.</strong> What is shown is as of <When at={still.asOf} as="clock" />, and
          nothing can be changed or started.
        </span>
      ) : (
        <span>
          <strong>{here} is not ready:</strong> {live.unready}. What is shown may be old.
        </span>
      )}
      <span className="row">
        {live.ready.map((peer) => (
          <a key={peer.id} className="link" href={elsewhere(peer)}>
            {isHeld ? `Switch to ${peer.name} and lose the text` : `Switch to ${peer.name}`}
          </a>
        ))}
      </span>
    </div>
  );
}
