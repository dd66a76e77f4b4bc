import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { KINDS, type Kind } from "../../api/kinds";
import { missingIn, neededAtFirst } from "./missing";
import { blank, fieldsOf, type Schema } from "./schema";

const all = JSON.parse(readFileSync("openapi.json", "utf8")).components.schemas as Record<string, Schema>;
const fields = (kind: Kind) => neededAtFirst(kind, fieldsOf(all[KINDS[kind].schema] as Schema, all));
const lacks = (kind: Kind, value: Record<string, unknown>) => [...missingIn(fields(kind), value).keys()].sort();

it("names every field that a new host lacks", () => {
  expect(lacks("node", blank(fields("node")))).toEqual(["/cluster", "/hostname", "/name"]);
  expect(lacks("node", { name: "web01", cluster: "web", hostname: "10.0.0.1" })).toEqual([]);
});

it("finds what is missing inside of lists and of what was chosen", () => {
  const trigger = {
    name: "hot",
    cluster: "web",
    steps: [{ script: { file: "" } }],
    when: [{ counter: "load", op: ">" }],
  };
  expect(lacks("trigger", trigger)).toEqual(["/steps/0/script/file", "/when/0/threshold"]);
  const action = { name: "tidy", type: "command", script: { file: "" } };
  expect(lacks("action", action)).toEqual(["/script/file"]);
  expect(lacks("action", { ...action, script: "true", env: { KEY: { secret: "" } } })).toEqual([]);
});

it("knows what only new objects need", () => {
  expect(lacks("secret", { name: "key" })).toEqual(["/value"]);
  expect(lacks("secret", { name: "key", value_base64: "aHVzaA==" })).toEqual([]);
  expect(lacks("user", { name: "ada", role: "admin" })).toEqual(["/password"]);
});

it("says how the value of a label is written where there is none", () => {
  const host = { name: "web01", cluster: "web", hostname: "10.0.0.1", labels: { app: "", novalue: null } };
  expect([...missingIn(fields("node"), host)]).toEqual([["/labels/novalue", "It has no value: write `novalue=…`."]]);
});

it("does not take an empty list for a required one in a new object", () => {
  const store = { name: "far", url: "http://metrics/write" };
  expect(lacks("remote-store", { ...store, counters: [] })).toEqual(["/counters"]);
  expect(lacks("remote-store", { ...store, counters: ["linux"] })).toEqual([]);
});
