import { useQuery } from "@tanstack/react-query";
import { muteWindows } from "../../api/mutes";
import { useMay } from "../../api/rights";
import { useNow } from "../../app/prefs";
import { Filter } from "../../components/Filter";
import { useTypedSearch } from "../../components/hooks/useQueryString";
import { MuteTable } from "../../components/mutes/ActiveWindows";
import { NewMute } from "../../components/mutes/NewMute";
import { Empty, Head, Loaded } from "../../components/parts";
import { needToChange } from "../../lib/plane/rights";
import { byLastEnd, scopeText, type Window } from "../../lib/triggers/maintenance";

/** All mutes, the one that ends last first. */
export function Mutes() {
  const query = useQuery(muteWindows);
  const mayMute = useMay(...needToChange("maintenance-window"));
  const { typed, setTyped } = useTypedSearch();
  // Mutes begin and end without a change.
  useNow(10_000);
  const shown = (query.data ?? []).filter((one) => isFound(one, typed)).sort(byLastEnd);
  return (
    <>
      <Head title="Mutes" actions={mayMute && <NewMute />} />
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="Nothing is muted.">
              A mute holds back the notifications or steps of triggers for some time, for example while you work on a
              host.
            </Empty>
          ) : (
            <>
              <Filter hint="Name, place, reason or label" typed={typed} onType={setTyped} />
              {shown.length === 0 ? <Empty title="No mute fits this filter." /> : <MuteTable windows={shown} />}
            </>
          )
        }
      </Loaded>
    </>
  );
}

function isFound(one: Window, typed: string): boolean {
  const labels = Object.entries(one.labels ?? {}).map((pair) => pair.join("="));
  const text = [one.name, scopeText(one), one.reason, one.description, ...labels].join(" ").toLowerCase();
  return typed
    .toLowerCase()
    .split(" ")
    .every((word) => text.includes(word));
}
