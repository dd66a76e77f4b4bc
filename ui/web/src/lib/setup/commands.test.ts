import { expect, it } from "vitest";
import { advisedFormPath, withoutCommands } from "./commands";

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
    "it returns when `ship` succeeds, or if you uncordon it",
  ],
  [
    "If the host was reinstalled, run `rscaler host-keys forget db`; if not",
    "If the host was reinstalled, replace the recorded key on the host's page; if not",
  ],
  [
    "If that is the host's own, record it with `rscaler host-keys set db KEY`, or trust it on the host's page",
    "If that is the host's own, trust it on the host's page",
  ],
  ["no counter reads this host: see `rscaler packs list`", "no counter reads this host: choose “Set up the pack”"],
  ["see `rscaler packs update`", "see `rscaler packs update`"],
])("names the button in place of the command: %s", (reason, shown) => {
  expect(withoutCommands(reason)).toBe(shown);
});

it("fills in the form as a reason advises, without its placeholders", () => {
  const form = "/hosts/+add-server?pack=mysql&server=127.0.0.1%3A3306&node=db.example.org";
  expect(advisedFormPath(`wants a login: ${LOGIN}`)).toBe(form);
  expect(advisedFormPath(`${ADD} --owner USER`)).toBe(form);
  expect(advisedFormPath(`${ADD} --owner proxy --tls. It says`)).toBe(`${form}&owner=proxy&tls=tls`);
  expect(advisedFormPath("is not running")).toBeUndefined();
});
