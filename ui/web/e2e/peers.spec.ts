/** Tests that need several peers. All others run with one, which leaves half of the machine to other tests. */

import { type ChildProcess, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { accessible, ask, expect, logIn, peer, plan, shot, test } from "./fixture";

function freePort(): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });
}

test("a run is cancelled, and its task says which peer held it", async ({ page }) => {
  await logIn(page, "otto", 1, "/run?node=web01");
  await page.getByRole("textbox", { name: "Command" }).fill("echo begun; sleep 60");
  await page.getByRole("button", { name: "Run on web01" }).click();
  await expect(page.getByRole("log")).toContainText("begun");
  await page.getByRole("button", { name: "Cancel", exact: true }).click();
  await page.getByRole("dialog").getByRole("button", { name: "Cancel it" }).click();
  await expect(page.locator("h1").getByText("cancelled")).toBeVisible();
  await page.locator(".term header a").click();
  await expect(page.getByRole("table", { name: "Attempts" })).toContainText(/p[123]/);
  await accessible(page);
  await shot(page, "task");
});

test("what happens at another peer appears without a reload", async ({ page }) => {
  await logIn(page, "vera", 0, "/admin/clusters");
  await expect(page.getByRole("link", { name: "web", exact: true }).first()).toBeVisible();
  await expect(page.getByText(/(live|unsteady) · 3\/3/)).toBeVisible();
  const took: number[] = [];
  for (const name of ["apples", "pears", "plums"]) {
    const began = Date.now();
    expect((await ask("POST", "clusters", { name }, 2)).status).toBe(201);
    await expect(page.getByRole("table", { name: "Clusters" }).getByText(name)).toBeVisible({ timeout: 5000 });
    took.push(Date.now() - began);
  }
  test.info().annotations.push({ type: "timing", description: `live updates: ${took.join(", ")} ms` });
  process.stdout.write(`live updates: ${took.join(", ")} ms\n`);
});

test("a peer joins as the page says, votes, leads, steps back and is removed", async ({ page }) => {
  test.setTimeout(180_000);
  // The page probes its peer every 5 s. During a change of leader the right answer is 503, which the browser logs as an error.
  await page.route(`${peer(0)}/readyz`, (route) => route.fulfill({ status: 200 }));
  await logIn(page, "ada", 0, "/peers");
  await page.getByRole("button", { name: "Let a peer join" }).click();
  await page.getByRole("menuitem", { name: "As a learner" }).click();
  const shown = page.getByRole("dialog").locator("pre");
  const text = (await shown.first().textContent()) ?? "";
  const token = (await shown.last().textContent()) ?? "";
  await accessible(page);
  await shot(page, "join");
  await page.keyboard.press("Escape");
  const dir = mkdtempSync(join(tmpdir(), "rscaler-"));
  const words = text
    .replace("/var/lib/rscaler", join(dir, "data"))
    .replace("HOST:7700", `127.0.0.1:${await freePort()}`)
    .replace("HOST:7701", `127.0.0.1:${await freePort()}`)
    .split(/\s+/);
  let joined: ChildProcess | null = null;
  try {
    joined = spawn(plan.binary, [...words.slice(1), "--name", "p4"], {
      stdio: ["pipe", "ignore", "ignore"],
    });
    joined.stdin?.end(`${token.trim()}\n`);
    const row = page.getByRole("table", { name: "Peers" }).locator("tr", { hasText: "p4" });
    await expect(row).toContainText("learner", { timeout: 60_000 });
    const act = async (what: string, who = "p4") => {
      // The menu of the one before fades out.
      await expect(page.getByRole("menu")).toHaveCount(0);
      await page.getByRole("button", { name: `Actions for ${who}` }).click();
      await page.getByRole("menuitem", { name: what }).click();
    };
    await act("Promote to voter");
    await expect(row).toContainText("voter", { timeout: 60_000 });
    await act("Make it the leader");
    await expect(row).toContainText("leader", { timeout: 30_000 });
    await shot(page, "peers-four");
    await act("Make it the leader", "p1");
    await expect(page.getByRole("table", { name: "Peers" }).locator("tr", { hasText: "p1" })).toContainText("leader", {
      timeout: 30_000,
    });
    await act("Demote to learner");
    await expect(row).toContainText("learner", { timeout: 60_000 });
    await act("Remove…");
    await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
    await expect(row).toHaveCount(0, { timeout: 60_000 });
  } finally {
    joined?.kill("SIGKILL");
    rmSync(dir, { recursive: true, force: true });
  }
});
