/** For tests: what a component shows at first, with the answers that are in the cache. */

import { MantineProvider } from "@mantine/core";
import { QueryClient, QueryClientProvider, type QueryKey } from "@tanstack/react-query";
import type { ReactNode } from "react";
import { renderToStaticMarkup } from "react-dom/server";
import { MemoryRouter } from "react-router";

export function rendered(content: ReactNode, answers: [{ queryKey: QueryKey }, unknown][] = []) {
  const client = new QueryClient();
  for (const [{ queryKey }, data] of answers) {
    client.setQueryData(queryKey, data);
  }
  const html = renderToStaticMarkup(
    <MantineProvider env="test" withCssVariables={false} withGlobalClasses={false}>
      <QueryClientProvider client={client}>
        <MemoryRouter>{content}</MemoryRouter>
      </QueryClientProvider>
    </MantineProvider>,
  );
  return { html, text: html.replaceAll(/<[^>]*>/g, " ").replaceAll(/[ \n]+/g, " ") };
}
