import { Button } from "@mantine/core";
import { type ComponentType, lazy, Suspense } from "react";
import { Link } from "react-router";
import { useRights } from "../../api/rights";
import { type Act, fixOf } from "../../lib/incidents/fixes";
import type { Trouble } from "../../lib/incidents/troubles";

/** Fleet is the first page, so the code of an act is loaded only if a trouble needs it. */
const ACTS: Record<Act, ComponentType<{ trouble: Trouble }>> = {
  uncordon: lazy(() => import("./UncordonStranded")),
  "set-up-pack": lazy(() => import("./SetUpPack")),
  "update-pack": lazy(() => import("./UpdatePack")),
  resume: lazy(() => import("./Resume")),
  server: lazy(() => import("./ServiceFixes")),
  reclaim: lazy(() => import("../hosts/Reclaim")),
};

/** The button that fixes a trouble, if there is one and the person may use it. */
export function FixButton({ trouble }: { trouble: Trouble }) {
  const may = useRights();
  const fix = fixOf(trouble);
  // The buttons of a server check further rights themselves.
  const isForOperators = fix === "uncordon" || fix === "server";
  const isAllowed = isForOperators ? may("operator", { cluster: trouble.cluster }) : may("admin");
  if (!fix || !isAllowed) {
    return null;
  }
  if (typeof fix === "object") {
    return (
      <Button component={Link} to={fix.to(trouble)}>
        {fix.text}
      </Button>
    );
  }
  const ActButton = ACTS[fix];
  return (
    <Suspense>
      <ActButton trouble={trouble} />
    </Suspense>
  );
}
