import { Modal } from "@mantine/core";
import type { ReactNode } from "react";
import type { Schemas } from "../../api/client";
import { usePrefs } from "../../app/prefs";
import { Words } from "../../components/parts";
import { type Column, Table } from "../../components/Table";
import { eventLinks, eventTitle, fieldText, valueText } from "../../lib/plane/events";
import { fullText } from "../../lib/time";
import { EventLinks } from "./EventLinks";
import { Undo } from "./Undo";
import "./Events.css";

/** All that is known of an event. A click on the person, the address or the session lists its other events. */
export function EventDetails({
  event,
  onFilter,
  onClose,
}: {
  event: Schemas["Event"];
  onFilter: (name: string, value: string) => void;
  onClose: () => void;
}) {
  const { zone } = usePrefs();
  const { actor, address, token, audit, changes = [] } = event;
  const filter = (name: string, value: string) => (
    <button type="button" className="linkish" title="Show only these events" onClick={() => onFilter(name, value)}>
      {value}
    </button>
  );
  return (
    <Modal opened onClose={onClose} size={760} title={eventTitle(event)}>
      <div className="stack event">
        <p>
          <Words text={event.text ?? ""} />
        </p>
        {changes.length > 0 && (
          <Table label="Changed fields" items={changes} id={(one) => one.pointer} columns={COLUMNS} />
        )}
        <Undo event={event} onDone={onClose} />
        <dl className="facts">
          <Fact name="When">{fullText(Date.parse(event.at), zone)}</Fact>
          {eventLinks(event).length > 0 && (
            <Fact name="About">
              <EventLinks event={event} />
            </Fact>
          )}
          <Fact name="By">{filter("actor", actor)}</Fact>
          {address && <Fact name="From">{filter("address", address)}</Fact>}
          {token && <Fact name="Session or token">{filter("token", token)}</Fact>}
          <Fact name="Audit trail">{audit ? `number ${audit.number}` : "not part of it"}</Fact>
          {audit && (
            <>
              <Fact name="Hash">
                <code>{audit.hash}</code>
              </Fact>
              <Fact name="Previous hash">
                <code>{audit.previous}</code>
              </Fact>
            </>
          )}
        </dl>
      </div>
    </Modal>
  );
}

function Fact({ name, children }: { name: string; children: ReactNode }) {
  return (
    <>
      <dt>{name}</dt>
      <dd>{children}</dd>
    </>
  );
}

const COLUMNS: Column<Schemas["Difference"]>[] = [
  { title: "Field", tight: true, cell: ({ pointer }) => <code>{fieldText(pointer)}</code> },
  { title: "Before", cell: ({ before }) => <Value value={before} /> },
  { title: "After", cell: ({ after }) => <Value value={after} /> },
];

function Value({ value }: { value: unknown }) {
  const text = valueText(value);
  return text === null ? <span className="quiet">not set</span> : <pre>{text}</pre>;
}
