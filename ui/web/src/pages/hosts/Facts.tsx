import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { instantQuery } from "../../api/promql";
import type { View } from "../../components/dashboard/useBoard";
import { When } from "../../components/parts";
import { absolute, searchOf } from "../../lib/graphs/range";
import { plural, valueText } from "../../lib/graphs/value";
import { clusterPath } from "../../lib/navigation/paths";
import { formulaOf, NAMED } from "../../lib/promql/measures";
import { matcher } from "../../lib/promql/quote";
import { addressText } from "../../lib/setup/address";

/** One series for each fact, named by its label `fact`. */
function factsQuery(node: string): string {
  const host = matcher("node", [node]);
  const facts = {
    os: `node_os_info{${host}}`,
    kernel: `node_uname_info{${host}}`,
    processors: formulaOf(NAMED.processors, host),
    memory: `max(node_memory_MemTotal_bytes{${host}})`,
    uptime: `max(node_time_seconds{${host}} - node_boot_time_seconds{${host}})`,
  };
  return Object.entries(facts)
    .map(([fact, expr]) => `label_replace(${expr}, "fact", "${fact}", "", "")`)
    .join(" or ");
}

interface Props {
  node: Schemas["Node"];
  stand: Schemas["NodeState"] | undefined;
  view: View;
}

/** What a host is, in one line. If it is silent, this is its last reading. */
export function Facts({ node, stand, view }: Props) {
  const isSilent = stand?.state === "unreachable" || stand?.state === "not-read";
  const last = isSilent && stand.last_contact ? Date.parse(stand.last_contact) : undefined;
  const wanted = last ? { range: absolute(last - 1000, last) } : { refresh: 30_000 };
  const { data, isError } = useQuery(instantQuery(factsQuery(node.name), wanted));
  const find = (fact: string) => (isError ? undefined : data?.series.find(({ labels }) => labels["fact"] === fact));
  const [processors, memory, uptime] = ["processors", "memory", "uptime"].map((fact) => find(fact)?.points[0]?.[1]);
  const kernel = find("kernel")?.labels;
  const facts = [
    addressText(node),
    find("os")?.labels["pretty_name"] ?? (kernel && `${kernel["sysname"]} ${kernel["release"]}`),
    processors && plural(processors, "processor"),
    memory && valueText(memory, "bytes", 1),
    uptime && !last && `up ${valueText(uptime, "s", 0)}`,
  ];
  return (
    <p className="quiet host-facts">
      <Link className="link" to={`${clusterPath(node.cluster)}?${searchOf(view.range)}`}>
        {node.cluster}
      </Link>{" "}
      · {facts.filter(Boolean).join(" · ")}
      {last && (
        <>
          {" "}
          · last read <When at={last} />
        </>
      )}
    </p>
  );
}
