import { useQueries, useQuery } from "@tanstack/react-query";
import { objects } from "../../../api/queries";
import { useRights } from "../../../api/rights";
import { scaling } from "../../../api/scaling";
import { selectorOf, type Wanted } from "../../../lib/runs/newRun";
import { fitsSelector, notInService } from "../../../lib/runs/target";

/** The hosts that a run on a cluster, on a selector or on all hosts will leave out. */
export function useLeftOut(wanted: Wanted) {
  const { target } = wanted;
  const may = useRights();
  const nodes = useQuery(objects("node")).data ?? [];
  const selector = selectorOf(wanted);
  const isSelected = target === "selector" && Object.keys(selector).length > 0;
  const isAll = target === "all" || isSelected;
  const policies = useQuery({ ...objects("scaling-policy"), enabled: isAll }).data ?? [];
  const clusters = isAll ? policies.map(({ cluster }) => cluster) : target === "cluster" ? [wanted.cluster] : [];
  const states = useQueries({
    queries: clusters
      .filter((cluster) => nodes.some((node) => node.cluster === cluster) && may("viewer", { cluster }))
      .map(scaling),
  });
  const machines = states.flatMap(({ data }) => data?.machines ?? []);
  return notInService(
    machines,
    nodes.filter((node) => !isSelected || fitsSelector(node, selector)).map(({ name }) => name),
  );
}
