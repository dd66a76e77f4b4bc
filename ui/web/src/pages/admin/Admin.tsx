import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { type Document, KINDS, type Kind } from "../../api/kinds";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { Head, Section } from "../../components/parts";
import { countText } from "../../lib/graphs/value";
import { listPath } from "../../lib/navigation/paths";
import { needToRead } from "../../lib/plane/rights";
import { ApplyButton } from "./Apply";
import { isSession } from "./Objects";

const ALL = Object.keys(KINDS) as Kind[];
const GROUPS = [...new Set(ALL.map((kind) => KINDS[kind].group))].map((title) => ({
  title,
  kinds: ALL.filter((kind) => KINDS[kind].group === title),
}));

export function Admin() {
  const may = useRights();
  const groups = GROUPS.filter(({ kinds }) => kinds.every((kind) => may(...needToRead(kind))));
  return (
    <>
      <Head title="All configuration" actions={may("admin", "somewhere") && <ApplyButton />} />
      <div className="columns even">
        {groups.map((group) => (
          <Section key={group.title} title={group.title}>
            <div className="card">
              {group.kinds.map((kind) => (
                <KindRow key={kind} kind={kind} />
              ))}
            </div>
          </Section>
        ))}
      </div>
    </>
  );
}

function KindRow({ kind }: { kind: Kind }) {
  const query = useQuery(objects(kind));
  const items = (query.data ?? []) as unknown as Document[];
  const count = items.filter((one) => kind !== "token" || !isSession(one)).length;
  return (
    <Link to={listPath(kind)} className="kind">
      <span>{KINDS[kind].title}</span>
      <span className="quiet num push">{query.data ? countText(count) : ""}</span>
    </Link>
  );
}
