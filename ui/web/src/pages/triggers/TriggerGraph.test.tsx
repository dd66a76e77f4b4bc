import { MantineProvider } from "@mantine/core";
import { QueryClientProvider } from "@tanstack/react-query";
import { renderToStaticMarkup } from "react-dom/server";
import { expect, it } from "vitest";

it("says that it loads, not that there are no samples", async () => {
  const { client } = await import("../../api/queries");
  const { START, TriggerGraph } = await import("./TriggerGraph");
  const trigger = { name: "busy", cluster: "web", when: [{ counter: "load", op: ">", threshold: 4 }], steps: [] };
  const page = renderToStaticMarkup(
    <MantineProvider>
      <QueryClientProvider client={client}>
        <TriggerGraph trigger={trigger as never} range={START} />
      </QueryClientProvider>
    </MantineProvider>,
  );
  expect(page).toContain("Loading");
  expect(page).not.toContain("No samples");
});
