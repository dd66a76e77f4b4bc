import { expect, it } from "vitest";

it("offers first what Enter should take: the name that is typed, or one that holds what is typed", async () => {
  const { unlessChosen } = await import("./NameField");
  const options = ["db", "my-web", "web"].map((name) => ({ value: name, label: name }));
  const offered = (search: string) =>
    unlessChosen({ options, search, limit: 100 }).map((one) => ("value" in one ? one.value : ""));
  expect(offered("web")).toEqual(["web", "db", "my-web"]);
  expect(offered("we")).toEqual(["my-web", "web"]);
});
