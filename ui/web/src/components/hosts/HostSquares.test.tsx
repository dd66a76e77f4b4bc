import { expect, it, vi } from "vitest";
import { rendered } from "../rendered";

vi.stubGlobal("location", { hash: "", origin: "http://here", hostname: "here", pathname: "/", search: "" });
vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
const { HostSquares } = await import("./HostSquares");

function squares(count: number) {
  const hosts = Array.from({ length: count }, (_, at) => ({
    node: { name: `h${at}`, cluster: "web", hostname: "" },
    stand: undefined,
    health: { states: [at === count - 1 ? "firing" : "ok"], why: "" },
  }));
  const { html, text } = rendered(<HostSquares cluster="web" hosts={hosts as never} />);
  return { text, names: [...html.matchAll(/href="\/hosts\/(\w+)"/g)].map(([, name]) => name) };
}

it("draws all hosts of a small cluster, and only the worst of a large one", () => {
  expect(squares(60).names).toHaveLength(60);
  const { names, text } = squares(9000);
  expect(names).toHaveLength(24);
  expect(names[0]).toBe("h8999");
  expect(text).toContain("and 8\u202f976 more; in all 1 firing");
});
