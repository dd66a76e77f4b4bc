import { expect, it } from "vitest";
import { find } from "../navigation/find";
import { GUIDES } from "./guides";

it.each([
  ["website", "Add a website"],
  ["url", "Add a website"],
  ["probe", "Add a website"],
  ["database", "Add a database"],
  ["postgres", "Add a database"],
  ["java", "Add a JVM"],
])("finds a form by the word %s", (word, form) => {
  const pages = GUIDES.map((guide) => ({ ...guide, what: "page" }));
  expect(find(pages, word).map(({ text }) => text)).toEqual([form]);
});
