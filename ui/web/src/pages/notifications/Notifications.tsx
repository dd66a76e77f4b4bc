import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { objects, settings } from "../../api/queries";
import { useMay } from "../../api/rights";
import { sayProblem } from "../../app/toast";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded } from "../../components/parts";
import { Messages } from "../../components/receivers/Messages";
import { NewReceiver } from "../../components/receivers/NewReceiver";
import { Table } from "../../components/Table";
import { listText } from "../../lib/graphs/value";
import { pageAddress } from "../../lib/plane/basePath";
import { usesDefault } from "../../lib/receivers/users";
import { MESSAGE_TYPES } from "../../lib/triggers/messages";
import { useSetting } from "./useSetting";
import "./Notifications.css";
import { RECEIVER_COLUMNS } from "./columns";
import { Heartbeat } from "./Heartbeat";
import { useDefault } from "./useDefault";

/** With more receivers than this, the switches in the table are easier to find than a button for each. */
const OFFERED_MAX = 3;

/** All receivers: whether their messages arrive, and who sends them. */
export function Notifications() {
  const query = useQuery({
    ...objects("action"),
    select: (all) => all.filter(({ type }) => MESSAGE_TYPES.includes(type)),
  });
  const mayChange = useMay("admin");
  const [isAdding, setAdding] = useState(false);
  const add = mayChange && (
    <Button variant="filled" leftSection={<Icon name="plus" size={14} />} onClick={() => setAdding(true)}>
      New receiver
    </Button>
  );
  return (
    <>
      <Head title="Receivers" actions={add} />
      <Loaded query={query}>
        {(all) =>
          all.length === 0 ? (
            <Empty title="There are no receivers yet, so nobody is notified when a trigger fires.">
              A receiver is a channel in Slack, Teams, Mattermost or Telegram, a mailbox, a pager, or any webhook.{" "}
              {mayChange ? (
                <button type="button" className="linkish" onClick={() => setAdding(true)}>
                  Add the first one
                </button>
              ) : (
                "An admin of all clusters can add one."
              )}
            </Empty>
          ) : (
            <>
              <Table label="Receivers" items={all} id={({ name }) => name} columns={RECEIVER_COLUMNS} />
              <Defaults mayChange={mayChange} receivers={all.map(({ name }) => name)} />
              <Heartbeat webhooks={all.filter(({ type }) => type === "webhook").map(({ name }) => name)} />
            </>
          )
        }
      </Loaded>
      <Messages />
      <NewReceiver opened={isAdding} onClose={() => setAdding(false)} />
    </>
  );
}

/** Says what default receivers are, and warns if there is none. */
function Defaults({ mayChange, receivers }: { mayChange: boolean; receivers: string[] }) {
  const usual = useQuery(settings).data;
  const triggers = useQuery(objects("trigger")).data ?? [];
  const schedules = useQuery(objects("schedule")).data ?? [];
  const jobs = useQuery(objects("job")).data ?? [];
  const policies = useQuery(objects("scaling-policy")).data ?? [];
  const relying = [
    ...[...triggers, ...schedules, ...jobs].filter(usesDefault).map(({ name }) => name),
    ...policies.map(({ cluster }) => `the scaling of ${cluster}`),
  ];
  return (
    <div className="prose">
      <p className="quiet">
        Default receivers get the notifications of triggers, schedules and jobs that name no receiver, and those about
        failed scaling and rscaler itself. {mayChange && usual && !usual.public_url && <OfferAddress />}
      </p>
      {usual?.notify?.length === 0 && (
        <p className="notice row no-default">
          There is no default receiver, so nobody is notified about {listText(relying) || "rscaler itself"}.
          {mayChange &&
            receivers.length <= OFFERED_MAX &&
            receivers.map((name) => <MakeDefault key={name} name={name} />)}
        </p>
      )}
    </div>
  );
}

function OfferAddress() {
  const save = useSetting();
  const address = pageAddress();
  return (
    <>
      Messages have no links yet.{" "}
      <button
        type="button"
        className="linkish"
        disabled={save.isPending}
        onClick={() => save.mutate({ public_url: address }, { onError: sayProblem })}
      >
        Link them to {address}
      </button>
    </>
  );
}

function MakeDefault({ name }: { name: string }) {
  const change = useDefault(name);
  return (
    <Button loading={change.isPending} onClick={() => change.mutate(true)}>
      Make {name} the default
    </Button>
  );
}
