import { expect, it } from "vitest";
import { byCluster } from "./groups";

it("begins with the cluster of the worst host, keeps an empty one, and lets no large one push others out", () => {
  const hosts = [..."wdwwwwww"].map((letter) => ({ node: { cluster: letter === "w" ? "web" : "db" } }) as never);
  const clusters = ["db", "idle", "web"].map((name) => ({ name }));
  const shown = (rows: number) =>
    byCluster(clusters, hosts, rows).map((one) => `${one.cluster.name} ${one.hosts.length}+${one.more}`);
  expect(shown(8)).toEqual(["web 7+0", "db 1+0", "idle 0+0"]);
  expect(shown(6)).toEqual(["web 3+4", "db 1+0", "idle 0+0"]);
});
