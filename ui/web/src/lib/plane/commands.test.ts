import { expect, it } from "vitest";
import { inPageWords } from "./commands";

const ADD = "rscaler services add mysql 127.0.0.1:3306 --from db.example.org";
const LOGIN = `${ADD} --user USER --password-secret SECRET`;

it.each([
  [
    `Root can make an account: rscaler services grant db.example.org. Or name one: ${LOGIN}`,
    "Root can make an account: choose “Grant…”. Or name one: choose “Address and log-in”",
  ],
  [`If it has TLS: ${ADD} --tls. It says: no`, "If it has TLS: choose “Address and log-in”. It says: no"],
  [`Edit pg_hba.conf, or run ${LOGIN}. It says`, "Edit pg_hba.conf, or choose “Address and log-in”. It says"],
  ["If it is gone for good: rscaler services ignore db redis:/run/a.sock", "If it is gone for good: choose “Ignore”"],
  [
    "it returns when `ship` succeeds, or with `rscaler uncordon db`",
    "it returns when `ship` succeeds, or with “Uncordon”",
  ],
  [
    "If the host was reinstalled, run `rscaler host-keys forget db`; if not",
    "If the host was reinstalled, use “Replace the recorded key” on the host's page; if not",
  ],
  [
    "If that is the host's own, record it with `rscaler host-keys set db KEY`, or trust it on the host's page",
    "If that is the host's own, trust it on the host's page",
  ],
  ["no counter reads this host: see `rscaler packs list`", "no counter reads this host: choose “Set up the pack”"],
  ["see `rscaler packs update`", "see `rscaler packs update`"],
])("names the button in place of the command: %s", (reason, shown) => {
  expect(inPageWords(reason)).toBe(shown);
});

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
