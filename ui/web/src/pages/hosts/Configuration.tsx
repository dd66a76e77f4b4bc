import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { When } from "../../components/parts";
import { labelsOf } from "../../lib/fleet/nodes";
import { addressText } from "../../lib/setup/address";

/** The configuration of a host, for reading. Admins change it on its page under “All configuration”. */
export function Configuration({ node }: { node: Schemas["Node"] }) {
  const { cluster, ssh_profile: profile, description, updated } = node;
  return (
    <dl className="facts">
      <dt>Cluster</dt>
      <dd>
        <Link className="link" to={`/admin/clusters/${encodeURIComponent(cluster)}`}>
          {cluster}
        </Link>
      </dd>
      <dt>Address</dt>
      <dd className="mono">{addressText(node)}</dd>
      <dt>SSH profile</dt>
      <dd>
        {profile ? (
          <Link className="link" to={`/admin/ssh-profiles/${encodeURIComponent(profile)}`}>
            {profile}
          </Link>
        ) : (
          "none: no script runs on it"
        )}
      </dd>
      <dt>Labels</dt>
      <dd>{labelsOf(node).join(", ") || "none"}</dd>
      {description && (
        <>
          <dt>About</dt>
          <dd>{description}</dd>
        </>
      )}
      <dt>Changed</dt>
      <dd>
        <When at={updated} />
      </dd>
    </dl>
  );
}
