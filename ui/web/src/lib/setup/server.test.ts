import { expect, it } from "vitest";
import { entryOf, readerOf, type ServerForm, sinceChange } from "./server";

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
