import { expect, it } from "vitest";
import { adviceOf, fixOf } from "./fixes";
import { aTrouble } from "./testing";

it("chooses a fix by the check and the cause, whatever the message says", () => {
  const fix = (check: string, cause: string) => {
    const trouble = aTrouble({ check, cause, object: "counter/a b", message: "run `rscaler uncordon web01`" });
    const found = fixOf(trouble);
    return typeof found === "object" ? found.to(trouble) : found;
  };
  expect(fix("scaling", "stranded")).toBe("uncordon");
  expect(fix("backups", "")).toBe("/admin/backup-plans/+new");
  expect(fix("receivers", "")).toBe("/notifications");
  expect(fix("checks", "unit-missing")).toBe("/admin/counters/a%20b");
  expect(fix("scaling", "")).toBeUndefined();
  expect(fix("backups", "keyring")).toBe("/peers");
});

it.each([
  ["backups", "", "add a plan: `echo '{kind: backup-plan}' | rscaler apply -f -`", "add a plan"],
  ["packs", "pack-outdated", "`rscaler packs update` shows the difference, and asks", ""],
  ["backups", "paused", "stop that, and run `rscaler resume`", "stop that, and use “Resume” on Fleet"],
  ["backups", "keyring", "run `rscaler recovery-key confirm`", "run `rscaler recovery-key confirm`"],
])("advises a command only if nothing else helps: %s/%s", (check, cause, advice, expected) => {
  expect(adviceOf(aTrouble({ check, cause, advice }))).toBe(expected);
});
