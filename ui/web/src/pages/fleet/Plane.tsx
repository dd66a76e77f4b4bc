import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { backups } from "../../api/backups";
import { peers } from "../../api/queries";
import { When } from "../../components/parts";
import { plural } from "../../lib/graphs/value";

/** The control plane in one line. Its problems are listed among those that need attention. */
export function Plane() {
  const all = useQuery(peers).data;
  const backedUp = useQuery(backups).data;
  if (!all) {
    return null;
  }
  const alive = all.filter((peer) => peer.alive).length;
  const leader = all.find((peer) => peer.role === "leader" && peer.alive);
  return (
    <p className="quiet small">
      <Link className="link" to="/peers">
        Control plane
      </Link>
      : {alive < all.length ? `${alive} of ` : all.length > 1 && "all "}
      {plural(all.length, "peer")} {all.length > 1 ? "answer" : "answers"},{" "}
      {leader ? `${leader.name} leads` : "nobody leads"}.{" "}
      {backedUp && (
        <>
          <Link className="link" to="/admin/backup-plans">
            Last good backup
          </Link>
          : {backedUp.last ? <When at={backedUp.last} /> : "none"}.
        </>
      )}
    </p>
  );
}
