import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { settings } from "../../api/queries";
import { Notified } from "../../components/receivers/Notified";
import { parseSpan, spanText } from "../../lib/time";
import type { Trigger } from "../../lib/triggers/triggers";

/** Whom a trigger notifies, and when. */
export function Receivers({ trigger }: { trigger: Trigger }) {
  const { notify, depends_on = [], per, group_wait } = trigger;
  const defaults = useQuery(settings).data;
  const usual = defaults?.notify;
  const inherited = notify?.length === 0 ? undefined : defaults;
  const repeat = trigger.repeat ?? inherited?.repeat;
  const escalate = trigger.escalate ?? inherited?.escalate;
  const wait =
    parseSpan(group_wait ?? (trigger.expr ? "30s" : per === "node" || depends_on.length > 0 ? "1m" : "0s")) ?? 0;
  return (
    <>
      <Notified notify={notify} />
      <span className="quiet">
        {wait > 0 &&
          Boolean((notify ?? usual)?.length) &&
          ` · after ${spanText(wait)}, to group alerts that fire together`}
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
            · not about hosts with an alert of <Links to="/triggers" names={depends_on} />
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
