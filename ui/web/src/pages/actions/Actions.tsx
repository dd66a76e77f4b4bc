import { Button, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { actionStates } from "../../api/actions";
import { objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { useTypedSearch } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { NewButton } from "../../components/NewButton";
import { Empty, Head, Loaded, Trouble } from "../../components/parts";
import { Table } from "../../components/Table";
import { plural } from "../../lib/graphs/value";
import { needToChange } from "../../lib/plane/rights";
import { type Action, isFound } from "../../lib/runs/actions";
import { MESSAGE_TYPES } from "../../lib/triggers/messages";
import { COLUMNS, RUN_COLUMN } from "./columns";

const NEW = "/admin/actions/+new";
const ROWS = 200;

/** All actions, with how their runs went. Receivers have a page of their own, so only a search finds them here. */
export function Actions() {
  const query = useQuery(objects("action"));
  const mayConfigure = useMay(...needToChange("action"));
  const { search, typed, setTyped } = useTypedSearch();
  const all = query.data ?? [];
  const shown = all.filter((one) => (search ? isFound(one, search) : !MESSAGE_TYPES.includes(one.type)));
  return (
    <>
      <Head title="Actions" actions={mayConfigure && <NewButton kind="action" />} />
      {(all.length > 0 || search) && (
        <TextInput
          size="xs"
          maw={300}
          aria-label="Search actions"
          placeholder="Name, type, description or label…"
          leftSection={<Icon name="search" size={14} />}
          value={typed}
          onChange={(event) => setTyped(event.currentTarget.value)}
        />
      )}
      <Loaded query={query}>
        {() =>
          shown.length > 0 ? (
            <ActionTable actions={shown} />
          ) : search ? (
            <Empty title="No action matches." />
          ) : (
            <Empty title="There are no actions yet.">
              An action is a script or a playbook with a name. People, schedules and triggers can run it.{" "}
              {mayConfigure && <Link to={NEW}>Create the first one</Link>}
            </Empty>
          )
        }
      </Loaded>
      {!search && shown.length < all.length && (
        <p className="quiet small prose">
          {plural(all.length - shown.length, "action that sends messages is", "actions that send messages are")} under{" "}
          <Link to="/notifications">Receivers</Link>.
        </p>
      )}
    </>
  );
}

function ActionTable({ actions }: { actions: Action[] }) {
  const states = useQuery(actionStates);
  const mayRun = useMay("operator", "somewhere");
  const [limit, setLimit] = useState(ROWS);
  const byName = new Map(states.data?.map((state) => [state.name, state]));
  const rows = actions.map((action) => ({ action, state: byName.get(action.name), isRead: Boolean(states.data) }));
  return (
    <>
      {states.isError && <Trouble error={states.error} again={() => void states.refetch()} />}
      <Table
        label="Actions"
        items={rows}
        limit={limit}
        id={({ action }) => action.name}
        columns={mayRun ? [...COLUMNS, RUN_COLUMN] : COLUMNS}
      />
      {rows.length > limit && (
        <p>
          <Button onClick={() => setLimit(limit + ROWS)}>Show more</Button>
        </p>
      )}
    </>
  );
}
