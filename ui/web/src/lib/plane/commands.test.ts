import { expect, it } from "vitest";
import { inPageWords } from "./commands";

it.each([
  ["repair the host and run `rscaler uncordon web01`.", "repair the host and use “Uncordon”."],
  ["confirm its hosts with `rscaler resume`: new readings", "confirm its hosts with “Resume” on Fleet: new readings"],
  [
    "none is left: choose a release from `rscaler releases web`, and give it with --to",
    "none is left: choose a release from the list",
  ],
])("names the page's own way in place of a command: %s", (text, expected) => {
  expect(inPageWords(text)).toBe(expected);
});

it("keeps a command for which the page has nothing", () => {
  for (const text of ["run `rscaler recovery-key confirm`", "run `sudo rscaler doctor`", "host `resume`"]) {
    expect(inPageWords(text)).toBe(text);
  }
});
