/**
 * Adds hosts, each by itself: waiting → connecting → new (a person trusts its key) → waiting → connecting → added or failed.
 *
 * A host stays only if its log-in works, so people can correct the form and send it again. Objects are made with POST, which
 * replaces nothing, and only what was made here is changed or deleted.
 */

import { api, must, Once, type Schemas, send } from "../../api/client";
import { fresh } from "../../api/queries";
import {
  type ConnectionTest,
  type OfferedKey,
  offeredKey,
  stepTitle,
  testDocument,
  trust,
} from "../../components/hosts/connection";
import { addressText, type Listed } from "../../lib/setup/address";
import { type HostsForm, type Planned, planOf } from "../../lib/setup/plan";
import { newStore } from "../../lib/store";

export interface Row extends Planned {
  stage: "waiting" | "connecting" | "new" | "added" | "failed" | "exists";
  offered?: OfferedKey | undefined;
  problem?: string;
}

/** It hears only of what happens first. */
interface Listener {
  /** A host was added. */
  onFirst?: () => void;
  /** The key or its passphrase can't be used. That holds for all hosts, so the work ends. */
  onUnusable?: (why: string) => void;
}

/** Browsers open six connections to a peer, and the rest of the page needs some. */
const AT_ONCE = 4;

export class Adding {
  readonly rows = newStore<Row[]>([]);
  /** Addresses with the keys that were trusted for them, so that a corrected form does not ask again. */
  readonly #trusted = new Set<string>();
  /** For each host, so that a try after a lost answer goes on with the host that the last one has made. */
  readonly #creations = new Map<string, Once>();
  /** The paths of the profiles and the cluster that were made here, and that no host uses yet. */
  readonly #unused = new Set<string>();
  readonly #working = new Set<Promise<void>>();
  #stop = new AbortController();
  #listener: Listener = {};

  /** Makes the SSH profiles and the cluster, and begins to connect. */
  async begin(form: HostsForm, listed: readonly Listed[], listener: Listener): Promise<void> {
    this.#stop = new AbortController();
    this.#listener = listener;
    const [nodes, profiles, clusters] = await Promise.all([fresh("node"), fresh("ssh-profile"), fresh("cluster")]);
    const plan = planOf(form, listed, { nodes, profiles });
    try {
      for (const profile of plan.profiles) {
        await this.#make("ssh-profiles", profile);
      }
      if (plan.hosts.some(({ exists }) => !exists) && !clusters.some(({ name }) => name === form.cluster)) {
        await this.#make("clusters", { name: form.cluster });
      }
      this.#stop.signal.throwIfAborted();
    } catch (error) {
      await this.end();
      throw error;
    }
    this.rows.set(plan.hosts.map((host) => ({ ...host, stage: host.exists ? "exists" : "waiting" })));
    this.#work();
  }

  /** Trusts exactly the keys in these rows, which are those that the person has seen. */
  trust(rows: readonly Row[]): void {
    for (const { node, offered } of rows) {
      this.#trusted.add(`${addressText(node)} ${offered?.key}`);
    }
    this.retry(rows);
  }

  retry(rows: readonly Row[]): void {
    const chosen = new Set(rows);
    this.rows.set(this.rows.get().map((row) => (chosen.has(row) ? { ...row, stage: "waiting" } : row)));
    this.#work();
  }

  /** Begins no further host, and deletes what was made in vain. */
  async end(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#working);
    for (const path of this.#unused) {
      this.#unused.delete(path);
      // The API refuses if somebody else has begun to use it, and then it should stay.
      await send("DELETE", `/api/v1/${path}`).catch(() => {});
    }
    this.rows.set([]);
  }

  async #make(kinds: string, document: { name: string }): Promise<void> {
    await send("POST", `/api/v1/${kinds}`, document);
    this.#unused.add(`${kinds}/${document.name}`);
  }

  #work(): void {
    const waiting = this.#stop.signal.aborted ? [] : this.rows.get().filter(({ stage }) => stage === "waiting");
    for (const { node } of waiting.slice(0, AT_ONCE - this.#working.size)) {
      const change = (to: Partial<Row>) =>
        this.rows.set(this.rows.get().map((row) => (row.node === node ? { ...row, ...to } : row)));
      change({ stage: "connecting" });
      const work = this.#connect(node)
        .then(change, (error: Error) => change({ stage: "failed", problem: error.message }))
        .finally(() => {
          this.#working.delete(work);
          this.#work();
        });
      this.#working.add(work);
    }
  }

  async #connect(node: Schemas["Node"]): Promise<Partial<Row>> {
    const test = await testDocument(node, this.#stop.signal);
    const unusable = test.steps.find(({ step, ok }) => step === "credentials" && !ok);
    if (unusable && this.#listener.onUnusable) {
      this.#listener.onUnusable(unusable.detail);
      this.#listener = {};
      void this.end();
    }
    const offered = offeredKey(test);
    if (!offered || offered.changed) {
      check(test);
    } else if (!this.#trusted.has(`${addressText(node)} ${offered.key}`)) {
      return { stage: "new", offered };
    }
    await this.#save(node, offered);
    this.#unused.delete(`clusters/${node.cluster}`);
    this.#unused.delete(`ssh-profiles/${node.ssh_profile}`);
    this.#listener.onFirst?.();
    this.#listener = {};
    return { stage: "added", offered };
  }

  /** Only a saved host can have a key. It gets its profile last, or its first reading would fail for lack of the key. */
  async #save(node: Schemas["Node"], offered: OfferedKey | undefined): Promise<void> {
    const { ssh_profile, ...body } = node;
    const params = { path: { name: node.name } };
    const once = this.#creations.get(node.name) ?? new Once();
    this.#creations.set(node.name, once);
    await once.ask(body, (header) => api.POST("/api/v1/nodes", { body, params: { header } }));
    try {
      if (offered) {
        await trust(node.name, offered);
        check(await testDocument(node));
      }
      await must(api.PATCH("/api/v1/nodes/{name}", { params, body: { ssh_profile } }));
    } catch (error) {
      await must(api.DELETE("/api/v1/nodes/{name}", { params }));
      once.done();
      throw error;
    }
    once.done();
  }
}

function check({ steps }: ConnectionTest): void {
  const failed = steps.find(({ ok }) => !ok);
  if (failed) {
    throw new Error(`${stepTitle(failed)}: ${failed.detail}`);
  }
}
