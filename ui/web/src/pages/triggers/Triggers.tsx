import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { muteWindows } from "../../api/mutes";
import { objects, triggerStates } from "../../api/queries";
import { useMay } from "../../api/rights";
import { useNow } from "../../app/prefs";
import { Filter } from "../../components/Filter";
import { useTypedSearch } from "../../components/hooks/useQueryString";
import { useUnseenTriggers } from "../../components/hooks/useUnseenTriggers";
import { NewButton } from "../../components/NewButton";
import { Empty, Head, Loaded } from "../../components/parts";
import { Table } from "../../components/Table";
import { unitsOf } from "../../lib/fleet/fleet";
import { needToChange } from "../../lib/plane/rights";
import { alertPath } from "../../lib/triggers/alertPath";
import { mutesAll } from "../../lib/triggers/maintenance";
import { fitsWords, WORST_FIRST } from "../../lib/triggers/triggers";
import { triggerColumns } from "./columns";

/** All triggers, those that fire first. */
export function Triggers() {
  const query = useQuery(objects("trigger"));
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  const windows = useQuery(muteWindows).data ?? [];
  const nodes = useQuery(objects("node")).data;
  const states = useQuery(triggerStates).data;
  const mayConfigure = useMay(...needToChange("trigger"));
  const unseen = useUnseenTriggers();
  const now = useNow(30_000);
  const { typed, setTyped } = useTypedSearch();
  const rows = (query.data ?? [])
    .map((trigger) => {
      const state = states?.find((one) => one.trigger === trigger.name);
      return { trigger, state, muted: mutesAll(windows, trigger, state, now, nodes) };
    })
    .filter(({ trigger, state }) => fitsWords(trigger, state?.state, typed))
    .sort((a, b) => WORST_FIRST.indexOf(a.state?.state ?? "ok") - WORST_FIRST.indexOf(b.state?.state ?? "ok"));
  return (
    <>
      <Head title="Triggers" actions={mayConfigure && <NewButton kind="trigger" />} />
      <Loaded query={query}>
        {(all) =>
          all.length === 0 && unseen ? (
            <Empty title={unseen}>You need a role for the whole cluster, not only for some of its hosts.</Empty>
          ) : all.length === 0 ? (
            <Empty title="There are no triggers yet.">
              A trigger is an alerting rule. If its condition holds for long enough, it notifies receivers or runs
              steps. {mayConfigure && <Link to={alertPath()}>Create the first one</Link>}
            </Empty>
          ) : (
            <>
              <Filter hint="Name, state, cluster or label" typed={typed} onType={setTyped} />
              {rows.length === 0 ? (
                <Empty title="No trigger fits this filter." />
              ) : (
                <Table
                  label="Triggers"
                  items={rows}
                  id={({ trigger }) => trigger.name}
                  columns={triggerColumns(units)}
                />
              )}
            </>
          )
        }
      </Loaded>
      {unseen && rows.length > 0 && <p className="quiet">{unseen}</p>}
    </>
  );
}
