import { Button } from "@mantine/core";
import { Link } from "react-router";
import { useRights } from "../../api/rights";
import { Icon } from "../../components/Icon";
import { MuteHosts } from "../../components/mutes/MuteHosts";
import { countText, listText, plural } from "../../lib/graphs/value";
import { runOnHostsPath } from "../../lib/runs/target";
import "./Ticked.css";

/** What can be done with the ticked hosts. `hidden` counts those that the filters don't show. */
export function Ticked({ hosts, hidden, onClear }: { hosts: string[]; hidden: number; onClear: () => void }) {
  const may = useRights();
  const forbidden = hosts.filter((node) => !may("operator", { node }));
  return (
    <div className="card row ticked" role="group" aria-label="Selected hosts">
      <strong>{plural(hosts.length, "host")} selected</strong>
      {hidden > 0 && <span className="quiet">{countText(hidden)} hidden by the filter</span>}
      {forbidden.length > 0 ? (
        <span className="quiet">Your role can't run on or mute {listText(forbidden)}.</span>
      ) : (
        <>
          <Button
            component={Link}
            to={runOnHostsPath(hosts)}
            variant="filled"
            leftSection={<Icon name="run" size={14} />}
          >
            Run…
          </Button>
          <MuteHosts hosts={hosts} />
        </>
      )}
      <button type="button" className="linkish push" onClick={onClear}>
        Clear
      </button>
    </div>
  );
}
