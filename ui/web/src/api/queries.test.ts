import { InfiniteQueryObserver } from "@tanstack/react-query";
import { expect, it, vi } from "vitest";

it("reads all runs of a time, however many are newer, and none before it", async () => {
  const { client, runsSince } = await import("./queries");
  const created = (id: number) => new Date(id * 60_000).toISOString();
  const asked: string[] = [];
  vi.stubGlobal("fetch", async (path: string) => {
    asked.push(path);
    const search = new URL(path, "http://here").searchParams;
    const newest = Number(search.get("cursor") ?? 1000);
    const items = Array.from({ length: 200 }, (_, at) => ({ id: newest - at, created: created(newest - at) }));
    return Response.json({ items, next: String(newest - 200) });
  });
  const found = await client.fetchQuery(runsSince({ state: "failed" }, 500 * 60_000));
  expect([found[0]?.id, found.at(-1)?.id, found.length]).toEqual([1000, 500, 501]);
  expect(asked).toHaveLength(3);
});

it("leaves no hole in a list of several pages after its first page has moved on", async () => {
  const { client, pages } = await import("./queries");
  let newest = 300;
  vi.stubGlobal("fetch", async (path: string) => {
    const search = new URL(path, "http://here").searchParams;
    const first = Number(search.get("cursor") ?? newest);
    return Response.json({
      items: Array.from({ length: 100 }, (_, at) => ({ id: first - at })),
      next: `${first - 100}`,
    });
  });
  const list = new InfiniteQueryObserver(client, pages<{ id: number }>("run", {}));
  const stop = list.subscribe(() => {});
  await list.refetch();
  await list.fetchNextPage();
  newest += 7;
  await client.invalidateQueries({ queryKey: ["run", "list"] });
  const ids = list.getCurrentResult().data?.map((one) => one.id) ?? [];
  stop();
  expect(ids).toEqual(Array.from({ length: 200 }, (_, at) => 307 - at));
});

it("stops at the time that it reads since, though a page has nothing that is wanted", async () => {
  const { client, runsSince } = await import("./queries");
  const asked: string[] = [];
  vi.stubGlobal("fetch", async (path: string) => {
    asked.push(path);
    return Response.json(path.includes("?") ? { items: [], next: "70" } : { id: 70, created: new Date(0) });
  });
  expect(await client.fetchQuery(runsSince({ node: "web01" }, 600_000))).toEqual([]);
  expect(asked).toEqual(["/api/v1/runs?limit=200&node=web01", "/api/v1/runs/70"]);
});

it("reads a trigger's events again only when its state changes, and those of before never", async () => {
  const { client, firings } = await import("./queries");
  const asked: string[] = [];
  vi.stubGlobal("fetch", async (path: string) => {
    asked.push(path);
    return Response.json({ items: [{ id: path.includes("to=") ? 1 : 2 }], next: null });
  });
  const changed = async (...queryKey: string[]) => {
    asked.length = 0;
    await client.invalidateQueries({ queryKey });
    return (await client.fetchQuery({ ...firings("busy", 600_000), staleTime: 60_000 })).map(({ id }) => id);
  };
  expect(await changed("event")).toEqual([2, 1]);
  expect(asked).toHaveLength(2);
  await changed("event");
  expect(asked).toEqual([]);
  await changed("trigger-state", "one", "busy");
  expect(asked).toEqual(["/api/v1/events?limit=1000&object=trigger&name=busy&from=600000"]);
});
