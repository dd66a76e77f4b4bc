import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { Link, useNavigate, useSearchParams } from "react-router";
import { api, fieldErrors, Once, type Schemas } from "../../api/client";
import { KINDS } from "../../api/kinds";
import { client } from "../../api/queries";
import { useMay } from "../../api/rights";
import { acceptSuggestions } from "../../api/suggestions";
import { say } from "../../app/toast";
import { DONE, Unsaved } from "../../components/editor/Unsaved";
import "../../components/form/form.css";
import { Empty, Head, Loaded, Trouble } from "../../components/parts";
import { Notified } from "../../components/receivers/Notified";
import { PolicyPreview, usePreview } from "../../components/scaling/PolicyPreview";
import { scalingPath } from "../../lib/navigation/paths";
import {
  documentsOf,
  type Existing,
  filled,
  isMeasured,
  launchable,
  machineErrors,
  NEW_POOL,
  neededKeys,
  policyOf,
  refusedInputs,
  type ScalingForm,
  sizeErrors,
} from "../../lib/scaling/plan";
import { changeOf, saveText } from "../../lib/scaling/preview";
import { Check } from "./Check";
import { MachineFields, SetUpFields, SizeFields } from "./fields";
import { useCheck, useExisting } from "./useCheck";
import "./SetUp.css";

/** From a cluster and some machines to a policy that scales it. */
export function SetUp() {
  const may = useMay("admin");
  const mayWriteOne = useMay("admin", "somewhere");
  const { existing, unread } = useExisting();
  return (
    <>
      <Head title="Set up scaling" crumbs={[{ to: "/", text: "Fleet" }]} />
      {!may ? (
        <Empty title="Only admins of everything can add machines and the actions that set them up.">
          {mayWriteOne && <Link to="/admin/scaling-policies/+new">Create a policy with an existing action</Link>}
        </Empty>
      ) : unread ? (
        <Loaded query={unread}>{() => null}</Loaded>
      ) : (
        <Guide existing={existing} />
      )}
    </>
  );
}

function Guide({ existing: live }: { existing: Existing }) {
  const [params] = useSearchParams();
  const navigate = useNavigate();
  const [given] = useState<Partial<ScalingForm>>(() =>
    Object.fromEntries([...params].filter(([name]) => name === "cluster" || name === "source")),
  );
  const [entered, setEntered] = useState(given);
  const [wasTried, setTried] = useState(false);
  const [once] = useState(() => new Once());
  // Once it is sent, its own objects must not count as taken: a try after a lost answer sends the same documents.
  const [sentWith, setSentWith] = useState<Existing>();
  // The machine of a check is a host for a moment, which must not change the limits.
  const [nodes] = useState(live.nodes);
  const existing = sentWith ?? { ...live, nodes };
  const form = filled(entered, existing);
  const check = useCheck(form, existing);
  const wrong = { machines: machineErrors(form, existing), size: sizeErrors(form) };
  const policy = wrong.machines.cluster || Object.keys(wrong.size).length > 0 ? null : policyOf(form, existing);
  const preview = usePreview(policy);
  const change = policy && preview.current ? changeOf(preview.current, policy) : 0;
  const launched = launchable(change, form, existing);
  const documents = documentsOf(form, existing, check.pool);
  // A node exporter gives the same values as a counter for Linux.
  const [withValues, setWithValues] = useState<string>();
  if (typeof preview.current?.rules[0]?.value === "number" && withValues !== form.cluster) {
    setWithValues(form.cluster);
  }
  const isCollected = isMeasured(form.cluster, live) || withValues === form.cluster;

  const save = useMutation({
    mutationFn: async () => {
      // The button has named a number, and more must not be launched.
      const fresh = sentWith ? undefined : (await preview.query.refetch()).data;
      if (policy && fresh && changeOf(fresh, policy) > Math.max(change, 0)) {
        throw new Error("Not saved, because the policy would now launch more hosts. See the preview, and save again.");
      }
      if (!isCollected) {
        await acceptSuggestions(form.cluster, ["linux"]);
      }
      setSentWith(existing);
      const body = documents as Schemas["Documents"];
      await once.ask(body, (header) => api.POST("/api/v1/apply", { body, params: { header } }));
    },
    onSuccess: async () => {
      if (form.source === NEW_POOL) {
        check.keepPool();
      }
      await client.invalidateQueries({ queryKey: ["scaling-policy"] });
      await client.invalidateQueries({ queryKey: ["scaling"] });
      say(`The scaling policy of ${form.cluster} is saved.`);
      void navigate(scalingPath(form.cluster), DONE);
    },
    onError: (error) => "status" in error && error.status !== 0 && setSentWith(undefined),
  });

  const errors = {
    ...refusedInputs(fieldErrors(save.error ?? check.error)),
    ...(wasTried && wrong.machines),
    ...wrong.size,
  };
  const element = useRef<HTMLFormElement>(null);
  const [attempts, setAttempts] = useState(0);
  useEffect(() => {
    if (attempts > 0) {
      element.current?.querySelector('[aria-invalid="true"]')?.scrollIntoView({ block: "center" });
    }
  }, [attempts]);
  /** Does it, or shows what is wrong. */
  const attempt = (what: "machines" | "all", act: () => void) => {
    setTried(true);
    if (Object.keys({ ...wrong.machines, ...(what === "all" && wrong.size) }).length === 0) {
      act();
    } else {
      setAttempts(attempts + 1);
    }
  };
  const onChange = (more: Partial<ScalingForm>) => {
    save.reset();
    setSentWith(undefined);
    // The only cluster stays chosen when another one appears.
    setEntered((old) => ({ ...(form.cluster && { cluster: form.cluster }), ...old, ...more }));
  };
  const needsKeys = neededKeys(form, existing) === "pool" && check.verdict !== "ok";
  const fields = { form, errors, existing, onChange };
  const created = [
    ...(isCollected ? [] : ["a counter for Linux"]),
    ...documents.map(({ kind, name }) => `${KINDS[kind].one} ${name}`),
  ];
  return (
    <form
      ref={element}
      className="set-up-scaling"
      aria-label="Set up scaling"
      noValidate
      // Saving launches machines, so Enter in a field does not do it.
      onSubmit={(event) => event.preventDefault()}
    >
      <ol>
        <Step title="Machines">
          <MachineFields {...fields} hidden={check.pool?.name} />
          <Check form={form} check={check} onCheck={() => attempt("machines", check.begin)} />
        </Step>
        <Step title="Set-up of a new host">
          <SetUpFields {...fields} />
        </Step>
        <Step title="Size">
          <SizeFields {...fields} isCollected={isCollected} />
        </Step>
      </ol>
      <aside className="card pad stack" aria-label="Preview">
        <PolicyPreview preview={preview} otherwise="Choose a cluster, a target and limits to see what saving does." />
        {launched < change && (
          <p className="notice">
            The pool is enough for only {launched} of these {change} hosts. Scaling then waits for a free host.
          </p>
        )}
        {check.verdict === "failed" && <p className="notice">The check has failed, so launches will fail, too.</p>}
        <Trouble error={save.error} />
        {needsKeys && (
          <p className="notice">
            {form.ssh} trusts only recorded host keys, so launches fail until a check has recorded those of the pool.
          </p>
        )}
        <div className="row">
          {needsKeys && (
            <Button
              variant="filled"
              size="sm"
              loading={check.verdict === "running"}
              onClick={() => attempt("machines", check.begin)}
            >
              Check and record the keys
            </Button>
          )}
          <Button
            variant={needsKeys ? "default" : "filled"}
            size="sm"
            loading={save.isPending}
            disabled={check.verdict === "running" || (policy !== null && !preview.current && !preview.query.isError)}
            onClick={() => attempt("all", save.mutate)}
          >
            {needsKeys ? "Save anyway" : saveText(launched)}
          </Button>
        </div>
        {check.verdict === "running" && (
          <p className="quiet small">You can save when the check has ended, or is cancelled.</p>
        )}
        {!wrong.machines.cluster && <p className="quiet small">Saving creates: {created.join(", ")}.</p>}
        <p className="quiet small">
          Failed scaling notifies <Notified notify={undefined} />
        </p>
      </aside>
      <Unsaved dirty={Boolean(form.pool || form.script || form.actions.length > 0)} />
    </form>
  );
}

function Step({ title, children }: { title: string; children: ReactNode }) {
  return (
    <li>
      <h2>{title}</h2>
      {children}
    </li>
  );
}
