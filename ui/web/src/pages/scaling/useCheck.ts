import { useMutation, useQueries, useQuery } from "@tanstack/react-query";
import { useEffect, useRef, useState } from "react";
import { api, must, type Schemas, send } from "../../api/client";
import { client, objects, run as runOf } from "../../api/queries";
import { useMay } from "../../api/rights";
import { sayProblem } from "../../app/toast";
import { type Existing, isPool, poolOf, profileOf, type ScalingForm, type Stored } from "../../lib/scaling/plan";

const LISTS = {
  clusters: "cluster",
  nodes: "node",
  policies: "scaling-policy",
  actions: "action",
  counters: "counter",
  sshProfiles: "ssh-profile",
  machineProfiles: "machine-profile",
  ec2Profiles: "ec2-profile",
} as const;

/** `existing` is complete only if no list is `unread`. */
export function useExisting() {
  const may = useMay("admin");
  const lists = useQueries({ queries: Object.values(LISTS).map((kind) => ({ ...objects(kind), enabled: may })) });
  const unread = lists.find(({ data }) => !data);
  const existing = Object.fromEntries(Object.keys(LISTS).map((name, at) => [name, lists[at]?.data]));
  return { existing: existing as unknown as Existing, unread };
}

export type CheckState = ReturnType<typeof useCheck>;

type Begun = { run: number } | Schemas["Ec2Check"];

/**
 * Checks the machines of the form. Only a stored profile can be checked, so a new pool is stored for that. It is deleted again
 * when the page is left, unless `keepPool` was called.
 */
export function useCheck(form: ScalingForm, existing: Existing) {
  const [pool, setPool] = useState<Stored>();
  const unused = useRef<string>(null);
  useEffect(() => {
    const discard = () => {
      if (unused.current) {
        // The API refuses if something uses it, and then it should stay.
        void send("DELETE", `/api/v1/machine-profiles/${unused.current}`).catch(() => {});
        unused.current = null;
        setPool(undefined);
      }
    };
    // Loading another address unmounts nothing.
    addEventListener("pagehide", discard);
    return () => {
      removeEventListener("pagehide", discard);
      discard();
    };
  }, []);
  const storePool = async () => {
    const { version, ...body } = poolOf(form, existing, pool);
    const stored = await (pool
      ? send<Stored>("PUT", `/api/v1/machine-profiles/${body.name}`, body, { "if-match": `"${version}"` })
      : send<Stored>("POST", "/api/v1/machine-profiles", body));
    unused.current = stored.name;
    setPool({ name: stored.name, version: stored.version });
    return stored.name;
  };
  const check = useMutation<Begun, Error, string>({
    mutationFn: async () => {
      const profile = profileOf(form.source);
      const params = { path: { name: profile?.name ?? (await storePool()) } };
      const body = { cluster: form.cluster, ssh_profile: form.ssh };
      return profile?.kind === "ec2-profile"
        ? must(api.POST("/api/v1/ec2-profiles/{name}/check", { params }))
        : must(api.POST("/api/v1/machine-profiles/{name}/check", { params, body }));
    },
  });
  // A result holds only for what was checked.
  const login = existing.sshProfiles.find(({ name }) => name === form.ssh);
  const subject = JSON.stringify([form.cluster, form.source, form.pool.trim(), form.ssh, login?.version]);
  const isCurrent = check.variables === subject;
  const begun = check.data;
  const id = begun && "run" in begun ? begun.run : undefined;
  const run = useQuery({ ...runOf(id ?? 0), enabled: id !== undefined });
  const ec2 = begun && "findings" in begun ? begun : undefined;
  const error = isCurrent ? (check.error ?? run.error) : null;
  const hasRun = id !== undefined && run.data !== undefined && run.data.state !== "running";
  useEffect(() => {
    // The preview may have counted the machine of the check.
    if (hasRun) {
      void client.resetQueries({ queryKey: ["scaling-preview"] });
    }
  }, [hasRun]);
  const isOk = ec2 ? ec2.ok : hasRun ? run.data?.state === "succeeded" : undefined;
  const isCancelled = run.data?.state === "cancelled";
  const cancel = () => {
    if (id !== undefined && !hasRun) {
      void send("POST", `/api/v1/runs/${id}/cancel`).catch(sayProblem);
    }
  };
  const isShown = isCurrent && !error && !isCancelled;
  return {
    begin: () => {
      // One for earlier input may still wait for a machine.
      cancel();
      check.mutate(subject);
    },
    cancel,
    verdict: !isShown ? "none" : isOk === undefined ? "running" : isOk ? "ok" : "failed",
    run: isShown && id !== undefined ? run.data : undefined,
    findings: isShown ? ec2?.findings : undefined,
    error,
    pool,
    isPool: isPool(form, existing),
    keepPool: () => {
      unused.current = null;
    },
  } as const;
}
