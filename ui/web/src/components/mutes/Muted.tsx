import { Link } from "react-router";
import { heldText, type Window } from "../../lib/triggers/maintenance";
import { Badge, When } from "../parts";
import "./Muted.css";

/** Says that a maintenance window keeps a trigger or a host silent, and until when. It shows nothing without a window. */
export function Muted({ by }: { by: Window | null | undefined }) {
  return (
    by && (
      <Link
        style={{ display: "inline-flex" }}
        to={`/admin/maintenance-windows/${encodeURIComponent(by.name)}`}
        title={`The mute holds back ${heldText(by)}${by.reason ? `: ${by.reason}` : ""}`}
      >
        <Badge
          state="muted"
          text={
            <>
              {by.only ? `${by.only} muted` : "muted"}{" "}
              <span className="muted-until">
                until <When at={by.to} as="moment" />
              </span>
            </>
          }
        />
      </Link>
    )
  );
}
