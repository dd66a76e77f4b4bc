import { expect, it } from "vitest";
import {
  entryOf,
  readerOf,
  replaceableSecret,
  SECRET_DESCRIPTION,
  type ServerForm,
  serverFormPath,
  sinceChange,
} from "./server";

const FORM: ServerForm = {
  pack: "redis",
  server: " cache:6379 ",
  place: "web01",
  user: "",
  password: "secret",
  tls: false,
  ca: "",
  timeout: "",
  owner: "",
};

it("sends neither empty fields nor the password, and takes an authority for a wish for TLS", () => {
  expect(entryOf(FORM)).toEqual({ pack: "redis", server: "cache:6379", tls: false });
  expect(entryOf({ ...FORM, ca: "PEM" })).toMatchObject({ tls: true, ca: "PEM" });
});

it("tells a host from a cluster of the same name", () => {
  const nodes = [{ name: "db", cluster: "web", hostname: "a" }];
  expect(readerOf("db", nodes)).toEqual({ cluster: "web", node: "db" });
  expect(readerOf("cluster:db", nodes)).toEqual({ cluster: "db", node: undefined });
});

it("shows no reading from before the change", () => {
  const service = {
    node: "a",
    cluster: "b",
    pack: "redis",
    state: "unreadable",
    read_at: "2026-01-01T00:00:05Z",
  } as const;
  const states = ["2026-01-01T00:00:05.500Z", "2026-01-01T00:00:04Z", ""].map((at) => sinceChange(service, at).state);
  expect(states).toEqual(["pending", "unreadable", "unreadable"]);
});

it("offers the form for each unreadable server, filled in from its entry", () => {
  const service = { node: "db01", cluster: "db", pack: "redis", server: "cache", state: "unreadable" } as const;
  const form = "/hosts/+add-server?pack=redis&server=cache";
  const ofCluster = { pack: "redis", server: "cache", user: "monitor", tls: true };
  expect(serverFormPath({ ...service, reason: "refuses the password" }, [])).toBe(`${form}&node=db01`);
  expect(serverFormPath(service, [ofCluster])).toBe(`${form}&cluster=db&user=monitor&tls=tls`);
  expect(serverFormPath(service, [ofCluster, { pack: "redis", server: "cache", node: "db01" }])).toBe(
    `${form}&node=db01`,
  );
  expect(serverFormPath({ ...service, state: "up" }, [])).toBeUndefined();
  expect(serverFormPath({ ...service, pack: "jvm" }, [])).toBeUndefined();
});

it("replaces only a secret that the form has made, and that no other server uses", () => {
  const entry = { pack: "redis", server: "cache", password: { secret: "cache" } };
  const made = [{ name: "cache", description: SECRET_DESCRIPTION }];
  const own = { services: [entry] };
  expect(replaceableSecret(entry, [own], made)).toBe("cache");
  expect(replaceableSecret(entry, [own], [{ name: "cache" }])).toBeUndefined();
  expect(replaceableSecret(entry, [own, { services: [{ ...entry, server: "queue" }] }], made)).toBeUndefined();
  expect(replaceableSecret(undefined, [own], made)).toBeUndefined();
});
