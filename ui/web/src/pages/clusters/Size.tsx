import { Button } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link } from "react-router";
import { client, objects } from "../../api/queries";
import { useMay } from "../../api/rights";
import { resize, scaling as scalingOf } from "../../api/scaling";
import { useNow } from "../../app/prefs";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { NumberField } from "../../components/form/NumberField";
import { Badge, When, Words } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { UnreachableHosts } from "../../components/Unreachable";
import {
  explanationText,
  isChanging,
  peakOf,
  removing,
  resizeText,
  type Scaling,
  shrinkWarnings,
} from "../../lib/fleet/scaling";
import { plural } from "../../lib/graphs/value";
import { Release } from "./Release";
import { Renewal } from "./Renewal";

/** The size of a cluster, what it does now and why, and the controls to change that. */
export function Size({ scaling }: { scaling: Scaling }) {
  const { cooldown_until: until, dry_run: isDry, desired, actual, coming, min, max } = scaling;
  const leaving = removing(scaling);
  const failed = scaling.failed_run;
  const peak = peakOf(scaling.forecast);
  const mayScale = useMay("operator", { cluster: scaling.cluster });
  const now = useNow(1000);
  const isHeldBack = until && Date.parse(until) > now;
  const changing = scaling.machines.filter(isChanging).map(({ node }) => node);
  const serving = (useQuery(objects("node")).data ?? [])
    .flatMap(({ name, cluster }) => (cluster === scaling.cluster ? name : []))
    .filter((name) => !scaling.out_of_service?.[name] && !changing.includes(name));
  const figures = [
    ["Desired", desired],
    ["In service", actual],
    ...(coming > 0 ? [["Being added", coming]] : []),
    ...(leaving > 0 ? [["Being removed", leaving]] : []),
    ...(scaling.held_until ? [] : [["Limits", `${min} to ${max}`]]),
  ];
  return (
    <div className="card pad stack">
      <p className="why" role="status">
        {typeof failed === "number" && (
          <>
            <Badge state="failed" text="launch failed" />{" "}
          </>
        )}
        <Words text={explanationText(scaling, now)} />{" "}
        {isHeldBack && (
          <span className="quiet">
            The wait ends at <When at={until} as="clock" />.
          </span>
        )}{" "}
        {scaling.held_until && (
          <span className="quiet">
            The size is held until <When at={scaling.held_until} as="moment" />. A change here ends that.
          </span>
        )}{" "}
        {typeof failed === "number" && (
          <Link className="link" to={`/runs/${failed}`}>
            Show run {failed}
          </Link>
        )}
      </p>
      {peak && (
        <p className="quiet">
          Based on earlier weeks, the cluster needs up to {plural(peak.nodes, "host")} in the next 24 hours, at{" "}
          <When at={peak.at} as="clock" />.
        </p>
      )}
      {isDry && (
        <p>
          <Badge state="pending" text="dry run" /> The policy only records what it would do.
        </p>
      )}
      <dl className="figures">
        {figures.map(([title, value]) => (
          <div key={title}>
            <dt>{title}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      <UnreachableHosts hosts={serving} intro="Counted as in service:" />
      <Release scaling={scaling} />
      <p className="quiet">
        Failed scaling notifies <Notified notify={undefined} />
      </p>
      <div className="row wide">
        {mayScale && <Resize scaling={scaling} />}
        <Renewal scaling={scaling} />
      </div>
    </div>
  );
}

/** Changes the desired number. The button says what that does, and asks before machines are deleted. */
function Resize({ scaling }: { scaling: Scaling }) {
  const { cluster, desired, min, max } = scaling;
  const [typed, setTyped] = useState<number | string | null>(null);
  const [isAsking, setAsking] = useState(false);
  const now = desired ?? 0;
  const wanted = typeof typed === "number" ? typed : now;
  // A held size hides the limits, so the control plane checks them.
  const isAllowed =
    wanted === now || Boolean(scaling.held_until) || (wanted >= (min ?? 0) && wanted <= (max ?? wanted));
  const change = useMutation({
    mutationFn: () => resize(cluster, wanted),
    onSuccess: (next) => {
      client.setQueryData(scalingOf(cluster).queryKey, next);
      setTyped(null);
    },
    onError: sayProblem,
  });
  return (
    <form
      className="row"
      style={{ alignItems: "flex-start" }}
      onSubmit={(event) => {
        event.preventDefault();
        if (wanted < now) {
          setAsking(true);
        } else {
          change.mutate();
        }
      }}
    >
      <NumberField
        size="xs"
        styles={{ wrapper: { width: 76 } }}
        aria-label={`How many hosts ${cluster} should have`}
        integer
        error={!isAllowed}
        value={typed ?? now}
        onChange={(next) => setTyped(next ?? "")}
      />
      <Button type="submit" loading={change.isPending} disabled={wanted === now || !isAllowed}>
        {isAllowed ? resizeText(now, wanted) : `Only ${min} to ${max}`}
      </Button>
      <Confirm
        open={isAsking}
        title={`Shrink ${cluster} to ${plural(wanted, "host")}?`}
        text={shrinkWarnings(scaling.rules, wanted)}
        verb={resizeText(now, wanted)}
        onClose={() => setAsking(false)}
        onYes={() => change.mutateAsync().catch(() => null)}
      />
    </form>
  );
}
