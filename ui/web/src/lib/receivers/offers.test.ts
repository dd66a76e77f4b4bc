import { expect, it } from "vitest";
import { offersFor, patchOf } from "./offers";

const NEW = { receiver: "chat", address: "https://here" };

it("offers only the settings that are missing", () => {
  const keys = (settings: object) => offersFor(settings, NEW.address).map(({ key }) => key);
  expect(keys({ notify: [], public_url: null })).toEqual(["notify", "public_url"]);
  expect(keys({ notify: ["mail"], public_url: "https://there" })).toEqual([]);
});

it("sets only what was chosen, and is still missing", () => {
  expect(patchOf({}, ["notify"], NEW)).toEqual({ notify: ["chat"] });
  expect(patchOf({ notify: ["mail"] }, ["notify", "public_url"], NEW)).toEqual({ public_url: "https://here" });
});
