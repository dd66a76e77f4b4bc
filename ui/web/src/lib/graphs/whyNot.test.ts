import { expect, it } from "vitest";
import type { Schemas } from "../../api/client";
import { whyNot } from "./whyNot";

const node = (name: string, more = {}) => ({ name, cluster: "web", hostname: name, ...more }) as Schemas["Node"];
const check = (code?: string) =>
  ({ node: "a", counter: "load", ok: !code, failure: code ? { code, detail: "no" } : null }) as Schemas["Check"];

it("says what a node lacks to be read, not that it has yet to be", () => {
  const why = (type: string, nodes: Schemas["Node"][], checks: Schemas["Check"][] = []) =>
    whyNot({ name: "load", type } as Schemas["Counter"], nodes, checks);
  const [bare, full] = [node("a"), node("b", { ssh_profile: "ops", jvms: ["shop"] })];
  expect(why("ssh", [bare])).toEqual({ text: "a has no SSH profile, so no script is run there." });
  expect(why("jmx", [bare, bare])).toEqual({
    text: "Each of its hosts has no JVM profile, so there is nothing to read.",
  });
  expect(why("push", [bare])).toEqual({
    text: "The samples of this counter are pushed, and none arrived in this time range.",
  });
  expect(why("query", [])).toEqual({
    text: "The query of this counter had no result in this time range. If the query fails, the audit log says why.",
  });
  expect(why("ssh", [bare, full])).toEqual({ text: "This counter has not been read yet." });
  expect(why("ssh", [full], [check("exit")])).toEqual({ failed: [check("exit")] });
  expect(why("ssh", [full], [check("unreachable")])).toEqual({
    text: "Its hosts cannot be read: the host cannot be reached.",
  });
});
