import { MantineProvider } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { renderToStaticMarkup } from "react-dom/server";
import { MemoryRouter } from "react-router";
import { expect, it } from "vitest";
import type { Scaling as Data } from "../../lib/fleet/scaling";

const TIME = "2026-03-01T12:00:00Z";

const SIZE: Data = {
  cluster: "web",
  policy: "web",
  desired: 3,
  actual: 2,
  min: 1,
  max: 4,
  coming: 1,
  leaving: 0,
  explanation: "It should have 3 nodes: 1 being added.",
  cooldown_until: null,
  in_flight: 1,
  rules: [],
  forecast: [],
  renewal: null,
  dry_run: false,
  decisions: [{ at: TIME, from: 2, to: 3, reason: "avg of `load1` is 4", inputs: [], dry_run: false }],
  machines: [],
};

async function textOf(data: Data): Promise<string> {
  const { client } = await import("../../api/queries");
  const { scaling } = await import("../../api/scaling");
  const { Scaling } = await import("./Scaling");
  client.setQueryData(scaling("web").queryKey, data);
  const page = renderToStaticMarkup(
    <MantineProvider>
      <QueryClientProvider client={client}>
        <MemoryRouter>
          <Scaling name="web" />
        </MemoryRouter>
      </QueryClientProvider>
    </MantineProvider>,
  );
  return page.replaceAll(/<style.*?<\/style>|<[^>]*>/gs, " ").replaceAll(/\s+/g, " ");
}

it("says what a cluster does, how far its new machines are, and until when it waits", async () => {
  const machine = { node: "web-3", stage: "started" as const, since: TIME, created: TIME, details: "t3.small", run: 7 };
  const growing = await textOf({ ...SIZE, machines: [machine] });
  expect(growing).toContain("It should have 3 hosts: 1 being added.");
  expect(growing).toMatch(/Desired 3 In service 2 Being added 1 Limits 1 to 4/);
  expect(growing).toMatch(/web-3 requested \(done\) booted \(done\) SSH configured in service t3.small/);
  expect(growing).not.toContain("The wait ends at");
  expect(await textOf({ ...SIZE, cooldown_until: new Date(Date.now() + 60_000).toISOString() })).toContain(
    "The wait ends at",
  );
});

it("says that there is no policy", async () => {
  const text = await textOf({ ...SIZE, policy: null, desired: null, min: null, max: null, decisions: [] });
  expect(text).toContain(
    "web has no scaling policy, so it does not grow or shrink by itself. An admin can create one.",
  );
});
