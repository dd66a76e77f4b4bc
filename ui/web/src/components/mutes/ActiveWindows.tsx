import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { needToChange, placesOfTrigger } from "../../lib/plane/rights";
import { parseSpan, spanText } from "../../lib/time";
import { heldText, isActive, scopeText, type Window } from "../../lib/triggers/maintenance";
import type { Scope } from "../../lib/triggers/mute";
import { Badge, Section, When } from "../parts";
import { Table } from "../Table";
import { EndWindow } from "./EndWindow";

interface Props {
  windows: Window[];
  /** What the Mute button of this page mutes. */
  scope?: Scope;
}

const SHOWN_MAX = 10;

/** Mutes that last now or are planned. Those that have begun have a button that ends them. */
export function ActiveWindows({ windows, ...rest }: Props) {
  const more = windows.length > SHOWN_MAX && (
    <Link className="more" to="/admin/maintenance-windows">
      {windows.length - SHOWN_MAX} more
    </Link>
  );
  return windows.length === 0 ? null : (
    <Section title="Mutes" more={more}>
      <MuteTable {...rest} windows={windows.slice(0, SHOWN_MAX)} />
    </Section>
  );
}

export function MuteTable({ windows, scope }: Props) {
  const may = useRights();
  const triggers = useQuery(objects("trigger")).data;
  const isPlanned = (one: Window) => Date.parse(one.from) > Date.now();
  const mayEnd = (one: Window) => {
    const trigger = triggers?.find(({ name }) => name === one.trigger);
    const need = needToChange("maintenance-window", one);
    return isActive(one, Date.now()) && (trigger ? may("operator", placesOfTrigger(trigger)) : may(...need));
  };
  const end = (one: Window) =>
    mayEnd(one) && <EndWindow window={one} scope={scope} text="Unmute…" label={`Unmute ${scopeText(one)}`} />;
  return (
    <Table
      label="Mutes"
      items={windows}
      id={(one) => one.name}
      columns={[
        {
          title: "Muted",
          cell: (one) => (
            <Link to={`/admin/maintenance-windows/${one.name}`}>
              {one.cluster && "cluster "}
              {scopeText(one)}
            </Link>
          ),
        },
        {
          title: "State",
          tight: true,
          cell: (one) =>
            isActive(one, Date.now()) ? (
              <Badge state="paused" text="active" />
            ) : (
              <Badge state="waiting" text={isPlanned(one) ? "planned" : "over"} />
            ),
        },
        { title: "Holds back", minor: true, cell: (one) => heldText(one) },
        {
          title: "When",
          cell: (one) => (
            <>
              {isPlanned(one) && <When at={one.from} as="moment" />}
              {Date.parse(one.to) > 0 && (
                <>
                  {" "}
                  until <When at={one.to} as="moment" />
                </>
              )}
              {one.cron && (
                <div className="desc">
                  recurs at <code>{one.cron}</code> in {one.time_zone ?? "UTC"}, for{" "}
                  {spanText(parseSpan(one.for ?? "") ?? 0)}
                </div>
              )}
            </>
          ),
        },
        { title: "Reason", minor: true, cell: (one) => one.reason },
        ...(windows.some(mayEnd) ? [{ title: "End", tight: true, cell: end }] : []),
      ]}
    />
  );
}
