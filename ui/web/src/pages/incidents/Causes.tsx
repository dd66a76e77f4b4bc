import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { troubles } from "../../api/troubles";
import { WhatToDo } from "../../components/fixes/WhatToDo";
import { Words } from "../../components/parts";
import type { Incident } from "../../lib/incidents/incidents";
import { explains, pageOfTrouble } from "../../lib/incidents/troubles";

const SHOWN_MAX = 3;

/** What the control plane knows of the cause of an open incident, and its advice. */
export function Causes({ incident }: { incident: Incident }) {
  const causes = useQuery(troubles).data?.filter((one) => explains(one, incident)) ?? [];
  return causes.slice(0, SHOWN_MAX).map((one) => (
    <div key={JSON.stringify(one)} className="notice incident-cause">
      <Link className="link" to={pageOfTrouble(one)}>
        <Words text={one.message} />
      </Link>
      <WhatToDo trouble={one} />
    </div>
  ));
}
