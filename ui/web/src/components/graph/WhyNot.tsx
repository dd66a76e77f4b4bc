import { useQuery } from "@tanstack/react-query";
import type { Schemas } from "../../api/client";
import { whyNot } from "../../lib/graphs/whyNot";
import { failureText } from "../../lib/triggers/triggers";
import { Reason } from "../hosts/Reason";
import { checksAt, useHostsAt } from "../hosts/usePlace";
import type { Context } from "./view";

/** Why a counter has no data, in words. */
export function WhyNot({
  counter,
  context,
}: {
  counter: Schemas["Counter"];
  context: Pick<Context, "cluster" | "node">;
}) {
  const found = useQuery(checksAt(context, { counter: counter.name })).data;
  const nodes = useHostsAt(context);
  if (!found || !nodes) {
    return null;
  }
  const why = whyNot(counter, nodes, found, Boolean(context.node));
  if ("text" in why) {
    return <p className="quiet small">{why.text}</p>;
  }
  return (
    <ul className="small">
      {why.failed.slice(0, 3).map((check) => (
        <li key={check.node}>
          <strong>{check.node}</strong>: {failureText(check.failure?.code ?? "")}.{" "}
          <span className="quiet">
            <Reason text={check.failure?.detail ?? ""} node={check.node} />
          </span>
        </li>
      ))}
    </ul>
  );
}
