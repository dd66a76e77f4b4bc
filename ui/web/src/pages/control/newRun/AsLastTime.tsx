import { useQuery } from "@tanstack/react-query";
import { runs } from "../../../api/queries";
import { sameHosts } from "../../../lib/runs/newRun";
import { placeText } from "../../../lib/runs/runs";
import type { Part } from "./part";

/** Offers the hosts on which a person last ran the chosen action. */
export function AsLastTime({ wanted: { action }, set }: Part) {
  const last = useQuery(runs({ action, cause: "person" }, 1)).data?.items[0];
  const same = last && sameHosts(last);
  return (
    same && (
      <p>
        <button type="button" className="linkish" onClick={() => set(same)}>
          As last time: {placeText(last)}
        </button>
      </p>
    )
  );
}
