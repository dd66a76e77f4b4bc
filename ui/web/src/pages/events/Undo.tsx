import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { api, must, type Schemas, send } from "../../api/client";
import { useMay } from "../../api/rights";
import { say } from "../../app/toast";
import { Trouble } from "../../components/parts";
import { sizeNotes } from "../../components/scaling/sizeQuestion";
import { Effects, Warnings } from "../admin/Effects";

type Event = Schemas["Event"];

/** What was changed or revoked of these is never brought back. */
const ACCESS_KINDS = ["user", "token", "group", "identity-provider"];

const undo = (body: Schemas["Undo"]) => send<Schemas["ApplyAnswer"]>("POST", "/api/v1/undo", body);

async function planOf(body: Schemas["Undo"]) {
  const { changes } = await undo({ ...body, dry_run: true });
  return { changes, notes: await sizeNotes(changes, []) };
}

/** Undoes the change that an event tells of, or brings back its version. It first shows what that would change. */
export function Undo({ event, onDone }: { event: Event; onDone: () => void }) {
  const mayChange = useMay(event.object === "maintenance-window" ? "operator" : "admin", "somewhere");
  const isChange = ["created", "updated", "deleted"].includes(event.type);
  const isOffered = mayChange && isChange && !ACCESS_KINDS.includes(event.object ?? "");
  const version = useEarlierVersion(event, isOffered);
  const plan = useMutation({ mutationFn: planOf });
  const apply = useMutation({
    mutationFn: undo,
    onSuccess: ({ changes }, { version: restored }) => {
      const isPartial = changes.some(({ effect, warnings }) => effect === "unchanged" && warnings?.length);
      const undone = isPartial ? "Only a part of the change is undone." : "The change is undone.";
      say(restored ? `Version ${restored} is restored.` : undone);
      onDone();
    },
  });
  if (!isOffered) {
    return null;
  }
  const changes = plan.data?.changes ?? [];
  const changed = changes.filter((change) => change.effect !== "unchanged");
  const error = apply.error ?? plan.error;
  return (
    <>
      <div className="row">
        <Button onClick={() => plan.mutate({ change: event.id })}>Undo this change…</Button>
        {version && <Button onClick={() => plan.mutate(version)}>Restore version {version.version}…</Button>}
      </div>
      {plan.data && <Warnings {...plan.data} />}
      {plan.isSuccess && changed.length === 0 && <p className="quiet">Nothing would change.</p>}
      {plan.isSuccess && changed.length > 0 && (
        <>
          <Effects changes={changed} />
          <div>
            <Button variant="filled" loading={apply.isPending} onClick={() => apply.mutate(plan.variables)}>
              Make these changes
            </Button>
          </div>
        </>
      )}
      <Trouble error={error} />
    </>
  );
}

/** The version that an event has made, if the object was changed again later. */
function useEarlierVersion({ id, object, name, type }: Event, isOffered: boolean): Schemas["Undo"] | undefined {
  const query = { kind: object ?? "", name: name ?? "" };
  const history = useQuery({
    queryKey: ["history", query, id],
    queryFn: () => must(api.GET("/api/v1/history", { params: { query } })),
    enabled: isOffered && type !== "deleted",
  });
  const version = history.data?.items.slice(1).find((entry) => entry.event === id)?.version;
  return version ? { ...query, version, change: id } : undefined;
}
