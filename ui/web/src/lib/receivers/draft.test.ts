import { expect, it } from "vitest";
import { type Draft, documentsOf, errorsOf } from "./draft";

const URL = "https://chat.example.com/key";
const NEW: Draft = { name: "ops", service: "slack", typed: { url: ` ${URL}\n` } };
const SAVED = { name: "ops", version: 3, type: "webhook", preset: "slack", url: { secret: "ops-url" }, body: "{}" };
const OWN = { name: "ops-url", version: 2, labels: { receiver: "ops" } };

it("seals the address in a secret that replaces no other", () => {
  expect(documentsOf(NEW, [{ name: "ops-url" }], [])).toEqual([
    { kind: "action", name: "ops", version: 0, type: "webhook", preset: "slack", url: { secret: "ops-url-2" } },
    { kind: "secret", name: "ops-url-2", version: 0, labels: { receiver: "ops" }, value: URL },
  ]);
});

it("keeps a sealed value that is left empty, and the fields that it does not show", () => {
  const draft = { ...NEW, typed: { url: "" }, saved: SAVED };
  expect(errorsOf(draft).size).toBe(0);
  expect(documentsOf(draft, [OWN], [SAVED])).toEqual([{ ...SAVED, kind: "action" }]);
});

it("changes its own secret, unless another receiver uses it", () => {
  const draft = { ...NEW, saved: SAVED };
  expect(documentsOf(draft, [OWN], [SAVED])[1]).toMatchObject({ name: "ops-url", version: 2 });
  expect(documentsOf(draft, [OWN], [SAVED, { ...SAVED, name: "copy" }])[1]?.name).toBe("ops-url-2");
});

it("names all mistakes at once", () => {
  const mail: Draft = { name: "m", service: "mail", typed: { to: "a@b c@d", port: "1,025" } };
  expect([...errorsOf(mail).keys()]).toEqual(["to", "from", "host", "port"]);
  expect([...errorsOf({ ...NEW, typed: { url: "chat.example.com" } }).keys()]).toEqual(["url"]);
});

it("splits recipients, but not their names", () => {
  const [action] = documentsOf({ name: "m", service: "mail", typed: { to: '"Doe, J" <j@d>, a@b,' } }, [], []);
  expect(action?.["to"]).toEqual(['"Doe, J" <j@d>', "a@b"]);
});
