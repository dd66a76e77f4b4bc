import { useLocation } from "react-router";
import { writable } from "../../../api/kinds";
import { useMay, useRights } from "../../../api/rights";
import { titleOf } from "../../../lib/dashboards/edit";
import type { Dashboard, Spot } from "../../../lib/dashboards/types";
import { needToChange } from "../../../lib/plane/rights";
import { NoRight, WithStored } from "../frame";
import { Editor } from "./Editor";

/** What the page before may have handed over: a copy, or the panel to edit. */
function useGiven(): { start?: Dashboard; spot?: Spot } {
  return useLocation().state ?? {};
}

export function NewDashboard() {
  const { start = { name: "" } } = useGiven();
  return useMay("admin", "somewhere") ? <Editor start={start} /> : <NoRight title="New dashboard" />;
}

export function EditDashboard() {
  const { spot } = useGiven();
  const may = useRights();
  return (
    <WithStored>
      {(stored, isDeleted) =>
        may(...needToChange("dashboard", stored)) ? (
          <Editor
            key={stored.name}
            start={writable(stored) as Dashboard}
            stored={stored}
            isDeleted={isDeleted}
            spot={spot}
          />
        ) : (
          <NoRight title={titleOf(stored)} />
        )
      }
    </WithStored>
  );
}
