import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { scaling } from "../../api/scaling";
import { Badge } from "../../components/parts";
import { isPlain, isReadOn } from "../../lib/fleet/fleet";
import { stateOf } from "../../lib/fleet/scaling";
import { countText, plural } from "../../lib/graphs/value";
import { clusterPath, fleetPath, scalingPath } from "../../lib/navigation/paths";
import { Load } from "./Load";
import "./ClusterHead.css";

/** The row above the hosts of a cluster. It has `size` hosts, and `more` of them are not listed. */
export function ClusterHead({ cluster, size, more }: { cluster: Schemas["Cluster"]; size: number; more: number }) {
  const { name, labels } = cluster;
  const enabled = useQuery(objects("scaling-policy")).data?.some((policy) => policy.cluster === name) ?? false;
  const scaled = useQuery({ ...scaling(name), enabled }).data;
  const counter = useQuery(objects("counter")).data?.find(
    (one) => one.name === labels?.["metric"] && isPlain(one) && isReadOn(one, name),
  );
  return (
    <div className="cluster-head">
      <Link to={clusterPath(name)}>{name}</Link>
      {enabled && scaled ? (
        <Link className="quiet row" to={scalingPath(name)}>
          {scaled.actual} of {scaled.min}–{scaled.max} hosts <Badge bare {...stateOf(scaled)} />
        </Link>
      ) : (
        <span className="quiet">{plural(size, "host")}</span>
      )}
      {more > 0 && (
        <Link className="quiet" to={fleetPath({ cluster: name })}>
          {countText(more)} more
        </Link>
      )}
      {counter && <Load cluster={name} counter={counter} />}
    </div>
  );
}
