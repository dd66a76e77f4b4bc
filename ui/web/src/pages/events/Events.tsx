import { Button, Checkbox, TextInput } from "@mantine/core";
import { keepPreviousData, useInfiniteQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { KINDS } from "../../api/kinds";
import { page } from "../../api/queries";
import { useMay } from "../../api/rights";
import { usePrefs } from "../../app/prefs";
import { useFilter } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { Pick } from "../../components/Pick";
import { Empty, Head, Trouble, Wait, When, Words } from "../../components/parts";
import { RangePicker } from "../../components/RangePicker";
import { ShowMore } from "../../components/ShowMore";
import { type Column, Table } from "../../components/Table";
import { isRelative, rangeIn } from "../../lib/graphs/range";
import { BASE_PATH } from "../../lib/plane/basePath";
import { EVENT_TYPES, eventTitle, SEVERITY_TONES } from "../../lib/plane/events";
import { actorOf } from "../../lib/plane/rights";
import { EventDetails } from "./EventDetails";
import { EventLinks } from "./EventLinks";
import "./Events.css";

type Event = Schemas["Event"];
type Filter = ReturnType<typeof useFilter>;

/** All events: what happened, and who did it. */
export function Events() {
  const filter = useFilter(
    ["type", "actor", "address", "token", "object", "name", "host", "from", "to", "audit"],
    true,
  );
  const mayExport = useMay("viewer");
  const [opened, setOpened] = useState<Event | null>(null);
  const range = rangeIn(filter.filter["from"], filter.filter["to"], usePrefs().zone);
  const asked = { ...filter.filter, ...(range && { from: range.from, to: isRelative(range) ? undefined : range.to }) };
  const query = useInfiniteQuery({
    queryKey: ["event", "all", asked],
    queryFn: ({ pageParam }) => page<Event>("/api/v1/events", asked, 100, pageParam),
    initialPageParam: undefined as string | undefined,
    getNextPageParam: (last) => last.next ?? undefined,
    placeholderData: keepPreviousData,
  });
  const items = query.data?.pages.flatMap((one) => one.items) ?? [];
  return (
    <>
      <Head
        title="Audit log"
        actions={
          <>
            <RangePicker
              all
              range={range}
              onChange={(next) =>
                filter.change({ from: next?.from ?? null, to: next && !isRelative(next) ? next.to : null }, true)
              }
            />
            {mayExport && <Export filter={asked} />}
          </>
        }
      />
      <Filters filter={filter} />
      {query.isError ? (
        <Trouble error={query.error} />
      ) : !query.data ? (
        <Wait lines={8} />
      ) : items.length === 0 ? (
        <Empty title="No event matches." />
      ) : (
        <>
          <Table label="Events" items={items} id={(event) => event.id} columns={columns(setOpened)} />
          <ShowMore list={query} />
        </>
      )}
      {opened && (
        <EventDetails
          event={opened}
          onClose={() => setOpened(null)}
          onFilter={(name, value) => {
            filter.set(name, value);
            setOpened(null);
          }}
        />
      )}
    </>
  );
}

/** Saves the events of the audit trail that pass the filters. */
function Export({ filter: { audit, ...filter } }: { filter: Filter["filter"] }) {
  const search = new URLSearchParams(Object.entries(filter).flatMap(([name, value]) => (value ? [[name, value]] : [])));
  return (
    <Button
      component="a"
      href={`${BASE_PATH}/api/v1/events/export?${search}`}
      download
      title="Saves the audit trail with these filters, as JSON lines"
      leftSection={<Icon name="download" size={14} />}
    >
      Export
    </Button>
  );
}

function Filters({ filter: { filter, set } }: { filter: Filter }) {
  const text = (name: string) => ({ value: filter[name], onSet: (value: string) => set(name, value) });
  return (
    <div className="bar">
      <Pick
        label="What happened"
        data={EVENT_TYPES}
        value={filter["type"]}
        onPick={(value) => set("type", value)}
        width={170}
      />
      <Pick
        label="Kind of object"
        data={Object.entries(KINDS).map(([value, { one }]) => ({ value, label: one }))}
        value={filter["object"]}
        onPick={(value) => set("object", value)}
        width={170}
      />
      <TextFilter label="Name" example="Name" {...text("name")} />
      <TextFilter label="On which host" example="Host" {...text("host")} />
      <TextFilter
        label="Who did it"
        example="Who: ada, user/…, token/…, oidc/PROVIDER/…"
        width={310}
        value={filter["actor"]}
        onSet={(typed) => set("actor", actorOf(typed))}
      />
      <TextFilter label="From which address" example="From: 10.0.0.9" {...text("address")} />
      <TextFilter label="Session or token" example="Session or token" {...text("token")} />
      <Checkbox
        size="xs"
        mb={7}
        label="Audit trail only"
        title="Only what people and their programs did"
        checked={filter["audit"] === "true"}
        onChange={(event) => set("audit", event.currentTarget.checked ? "true" : null)}
      />
    </div>
  );
}

/** A filter that applies once Enter is pressed or the field is left. */
function TextFilter({
  label,
  example,
  width = 150,
  value = "",
  onSet,
}: {
  label: string;
  example: string;
  width?: number;
  value: string | undefined;
  onSet: (value: string) => void;
}) {
  return (
    <TextInput
      size="xs"
      w={width}
      aria-label={label}
      placeholder={example}
      key={value}
      defaultValue={value}
      onBlur={(event) => onSet(event.currentTarget.value)}
      onKeyDown={(event) => event.key === "Enter" && onSet(event.currentTarget.value)}
    />
  );
}

const columns = (open: (event: Event) => void): Column<Event>[] => [
  { title: "When", tight: true, cell: (event) => <When at={event.at} as="moment" /> },
  {
    title: "What happened",
    cell: (event) => (
      <button type="button" className="event-line" aria-haspopup="dialog" onClick={() => open(event)}>
        <span>
          <span className={`dot tone-${SEVERITY_TONES[event.severity ?? "info"]}`} style={{ marginRight: 8 }} />
          <Words text={event.text ?? ""} />
        </span>
      </button>
    ),
  },
  { title: "Type", minor: true, tight: true, cell: (event) => <span className="tag">{eventTitle(event)}</span> },
  { title: "By", tight: true, cell: (event) => <span className="quiet">{event.actor}</span> },
  {
    title: "From",
    minor: true,
    tight: true,
    cell: (event) => <span className="quiet num">{event.address ?? ""}</span>,
  },
  { title: "About", minor: true, tight: true, cell: (event) => <EventLinks event={event} /> },
];
