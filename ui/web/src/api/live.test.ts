import { QueryObserver } from "@tanstack/react-query";
import { afterEach, expect, it, vi } from "vitest";
import type { Schemas } from "./client";

vi.stubGlobal("document", { visibilityState: "visible", querySelector: () => null });

const session = vi.hoisted(() => ({ isOpen: true }));
vi.mock("./session", () => ({
  currentSession: () => (session.isOpen ? { peer: 1 } : null),
  ended: () => {
    session.isOpen = false;
  },
}));

afterEach(() => vi.useRealTimers());

function answer(status: number, media: string, body: string): Response {
  return new Response(body, { status, headers: { "content-type": media } });
}

it("offers only those of the other peers that are ready", async () => {
  const { currentLive, start, stop } = await import("./live");
  const { client, peers } = await import("./queries");
  const peer = (id: number) => ({ id, name: `p${id}`, api: `http://p${id}`, alive: true }) as Schemas["Peer"];
  client.setQueryData(peers.queryKey, [peer(1), peer(2), peer(3)]);
  vi.useFakeTimers();
  vi.stubGlobal("fetch", async (url: string) => {
    if (url === "http://p3/readyz") {
      return answer(200, "text/plain", "");
    }
    throw new TypeError("nobody answers");
  });
  start();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(currentLive()).toMatchObject({ phase: "lost", ready: [{ name: "p3" }] });
  stop();
  await vi.advanceTimersByTimeAsync(10_000);
  client.clear();
});

it("goes on at another peer, but says that it stays while something typed would be lost", async () => {
  const { currentLive, holdPage, start, stop } = await import("./live");
  const { client, peers } = await import("./queries");
  const assign = vi.fn();
  vi.stubGlobal("location", { ...location, assign });
  vi.stubGlobal("addEventListener", () => {});
  vi.stubGlobal("removeEventListener", () => {});
  vi.stubEnv("DEV", false);
  client.setQueryData(peers.queryKey, [{ id: 2, name: "p2", api: "http://p2", alive: true } as Schemas["Peer"]]);
  vi.useFakeTimers();
  vi.stubGlobal("fetch", async (url: string) => {
    if (url === "http://p2/readyz") {
      return answer(200, "text/plain", "");
    }
    throw new TypeError("nobody answers");
  });
  const release = holdPage();
  start();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(currentLive()).toMatchObject({ phase: "lost", next: { name: "p2" }, stays: true });
  expect(assign).not.toHaveBeenCalled();
  release();
  await vi.advanceTimersByTimeAsync(10_000);
  expect(currentLive().stays).toBe(false);
  expect(assign).toHaveBeenCalledWith("http://p2/");
  stop();
  await vi.advanceTimersByTimeAsync(10_000);
  client.clear();
  vi.unstubAllEnvs();
});

it("asks only for the output of the tasks that are followed", async () => {
  const { followOutput, start, stop } = await import("./live");
  vi.useFakeTimers();
  const asked: (string | null)[] = [];
  vi.stubGlobal("fetch", (url: string, { signal }: { signal: AbortSignal }) => {
    asked.push(new URL(url, "http://here").searchParams.get("output_of"));
    return new Promise((_, reject) => signal.addEventListener("abort", reject));
  });
  start();
  const [seven, eight, eightAgain] = [followOutput(7), followOutput(8), followOutput(8)];
  await vi.advanceTimersByTimeAsync(0);
  seven();
  eight();
  const nine = followOutput(9);
  await vi.advanceTimersByTimeAsync(0);
  expect(asked).toEqual([null, "7,8", "8,9"]);
  eightAgain();
  nine();
  stop();
});

it("reads again what changes while its first answer is on the way", async () => {
  const { start, stop } = await import("./live");
  const { client, tasks } = await import("./queries");
  vi.useFakeTimers();
  const changed = `event:changes\nid:5\ndata:${JSON.stringify({ index: 5, changes: [{ kind: "task", id: 7 }] })}\n\n`;
  const states = ["running", "failed"];
  vi.stubGlobal("fetch", async (url: string) => {
    if (url.startsWith("/api/v1/watch")) {
      return new Response(new ReadableStream({ start: (stream) => stream.enqueue(new TextEncoder().encode(changed)) }));
    }
    const items = [{ id: 7, state: states.shift() }];
    await new Promise((resolve) => setTimeout(resolve, 500));
    return Response.json({ items, next: null });
  });
  const list = new QueryObserver(client, tasks({ run: "3" }));
  const leave = list.subscribe(() => {});
  start();
  await vi.advanceTimersByTimeAsync(5_000);
  expect(list.getCurrentResult().data?.items).toEqual([{ id: 7, state: "failed" }]);
  leave();
  stop();
  client.clear();
});

it("says why there is no stream, asks for one rarely, and stops with the session", async () => {
  const { currentLive, start, stop } = await import("./live");
  vi.useFakeTimers();
  const problem = (status: number, detail: string) => JSON.stringify({ status, detail });
  const ask = vi.fn(async () => answer(429, "application/problem+json", problem(429, "you have 128 streams open")));
  vi.stubGlobal("fetch", ask);
  start();
  await vi.advanceTimersByTimeAsync(14_000);
  expect(ask).toHaveBeenCalledTimes(1);
  expect(currentLive()).toMatchObject({ phase: "live", refused: "you have 128 streams open" });

  const end = `: watching\n\nevent:end\ndata:${problem(401, "this token was deleted")}\n\n`;
  ask.mockImplementation(async () => answer(200, "text/event-stream", end));
  await vi.advanceTimersByTimeAsync(2_000);
  expect(currentLive().refused).toBeNull();
  expect(session.isOpen).toBe(false);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(ask).toHaveBeenCalledTimes(2);
  stop();
});

it("reads again what a change touches, and nothing else", async () => {
  const { keysOf } = await import("./live");
  expect(keysOf({ kind: "node", name: "web01" })).toEqual([
    ["node", "list"],
    ["node", "one", "web01"],
  ]);
  expect(keysOf({ kind: "output", id: 7 })).toEqual([["output", 7]]);
  expect(keysOf({ kind: "trigger-state", name: "busy" })).toEqual([
    ["trigger-state", "list"],
    ["trigger-state", "one", "busy"],
  ]);
  expect(keysOf({ kind: "scaling", name: "web" })).toEqual([["scaling", "web"]]);
  expect(keysOf({ kind: "machine", name: "web-4" })).toEqual([["scaling"], ["check"]]);
  expect(keysOf({ kind: "node" })).toEqual([["node"]]);
  expect(keysOf({ kind: "something later" })).toEqual([]);
});

it("reads the health of a large fleet again only after a rest", async () => {
  const { isResting } = await import("./live");
  const query = (nodes: number, fetchStatus = "idle") =>
    ({ queryKey: ["check", "nodes"], state: { data: Array(nodes), dataUpdatedAt: 0, fetchStatus } }) as never;
  expect([isResting(query(5000), 4000), isResting(query(5000), 6000)]).toEqual([true, false]);
  expect([isResting(query(5000, "fetching"), 6000), isResting(query(20, "fetching"), 1)]).toEqual([true, false]);
});
