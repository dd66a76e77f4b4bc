import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { checks, objects, oneNode } from "../../api/queries";
import { whyNot } from "../../lib/graphs/whyNot";
import { failureText } from "../../lib/triggers/triggers";
import { Words } from "../parts";
import type { Context } from "./view";

/** The text in an empty graph that has `WhyNot` below it. */
export const NO_SAMPLES = "No samples in this range.";

/** Why a counter has no data, in words. */
export function WhyNot({
  counter,
  context,
}: {
  counter: Schemas["Counter"];
  context: Pick<Context, "cluster" | "node">;
}) {
  const { cluster, node } = context;
  const found = useQuery(checks({ counter: counter.name, ...(node ? { node } : { cluster }) })).data;
  const one = useQuery({ ...oneNode(node ?? ""), enabled: Boolean(node) }).data;
  const all = useQuery({ ...objects("node"), enabled: !node }).data;
  const nodes = node ? one && [one] : all?.filter((each) => each.cluster === cluster);
  if (!found || nodes === undefined) {
    return null;
  }
  const why = whyNot(counter, nodes ?? [], found, Boolean(node));
  if ("text" in why) {
    return <p className="quiet small">{why.text}</p>;
  }
  return (
    <ul className="small">
      {why.failed.slice(0, 3).map((check) => (
        <li key={check.node}>
          <strong>{check.node}</strong>: {failureText(check.failure?.code ?? "")}.{" "}
          <span className="quiet">
            <Words text={check.failure?.detail ?? ""} />
          </span>
        </li>
      ))}
    </ul>
  );
}
