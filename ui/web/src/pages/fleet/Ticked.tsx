import { Button } from "@mantine/core";
import { useState } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { useRights } from "../../api/rights";
import { CHANGES, type Change, ChangeHosts } from "../../components/hosts/ChangeHosts";
import { Icon } from "../../components/Icon";
import { MuteHosts } from "../../components/mutes/MuteHosts";
import { countText, listText, plural } from "../../lib/graphs/value";
import { runOnHostsPath } from "../../lib/runs/target";
import "./Ticked.css";

/** What can be done with the ticked hosts. `hidden` counts those that the filters don't show. */
export function Ticked({ nodes, hidden, onClear }: { nodes: Schemas["Node"][]; hidden: number; onClear: () => void }) {
  const may = useRights();
  const [change, setChange] = useState<Change | null>(null);
  const hosts = nodes.map(({ name }) => name);
  const mayChange = hosts.every((node) => may("admin", { node }));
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
      {mayChange &&
        CHANGES.map((verb) => (
          <Button key={verb} onClick={() => setChange(verb)}>
            {verb}…
          </Button>
        ))}
      {change && <ChangeHosts verb={change} hosts={nodes} onClose={() => setChange(null)} />}
      <button type="button" className="linkish push" onClick={onClear}>
        Clear
      </button>
    </div>
  );
}
