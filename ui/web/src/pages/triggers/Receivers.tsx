import { Link } from "react-router";
import { Notified } from "../../components/receivers/Notified";
import { parseSpan, spanText } from "../../lib/time";
import type { Trigger } from "../../lib/triggers/triggers";

/** Whom a trigger notifies, and when. */
export function Receivers({ trigger: { notify, repeat, escalate, depends_on = [] } }: { trigger: Trigger }) {
  return (
    <>
      <Notified notify={notify} />
      <span className="quiet">
        {repeat && ` · again every ${spanText(parseSpan(repeat) ?? 0)}`}
        {escalate && (
          <>
            {" "}
            · also <Notified notify={escalate.to} /> if nobody acknowledges within{" "}
            {spanText(parseSpan(escalate.after) ?? 0)}
          </>
        )}
        {depends_on.length > 0 && (
          <>
            {" "}
            · not about hosts that fire <Links to="/triggers" names={depends_on} />
          </>
        )}
      </span>
    </>
  );
}

function Links({ to, names }: { to: string; names: string[] }) {
  return names.map((name, at) => (
    <span key={name}>
      {at > 0 && ", "}
      <Link className="link" to={`${to}/${name}`}>
        {name}
      </Link>
    </span>
  ));
}
