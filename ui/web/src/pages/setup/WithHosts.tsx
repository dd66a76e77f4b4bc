import { useQuery } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { objects } from "../../api/queries";
import { Empty, Loaded } from "../../components/parts";
import { ADD_HOSTS } from "../../lib/setup/paths";

interface Props {
  /** Why the form needs a host. */
  why: string;
  children: (nodes: Schemas["Node"][]) => ReactNode;
}

/** Shows a form that needs hosts, or else leads to the form that adds them. */
export function WithHosts({ why, children }: Props) {
  return (
    <Loaded query={useQuery(objects("node"))}>
      {(nodes) =>
        nodes.length > 0 ? (
          children(nodes)
        ) : (
          <Empty title={`${why}, and there are no hosts yet.`}>
            <Link to={ADD_HOSTS}>Add hosts first</Link>
          </Empty>
        )
      }
    </Loaded>
  );
}
