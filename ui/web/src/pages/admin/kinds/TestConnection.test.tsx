import { QueryClientProvider } from "@tanstack/react-query";
import { renderToStaticMarkup } from "react-dom/server";
import { expect, it } from "vitest";

it("says in plain words how far a peer came, and why it came no further", async () => {
  const { client } = await import("../../../api/queries");
  const { TestResult } = await import("./TestConnection");
  const steps = [
    { step: "connect" as const, ok: true, detail: "10.0.0.1:22" },
    { step: "host-key" as const, ok: true, detail: "ssh-ed25519 SHA256:x" },
    { step: "login" as const, ok: false, detail: "the login as ops was refused" },
  ];
  const jvms = [{ jvm: "tomcat", ok: false, detail: "connection refused", tomcat: false }];
  const page = renderToStaticMarkup(
    <QueryClientProvider client={client}>
      <TestResult result={{ ok: false, peer: 2, steps, jvms }} />
    </QueryClientProvider>,
  );
  const text = page.replaceAll(/<[^>]*>/g, " ").replaceAll(/\s+/g, " ");
  expect(text).toContain("An SSH server answers 10.0.0.1:22");
  expect(text).toContain("The host refuses the log-in the login as ops was refused");
  expect(text).toContain("JVM tomcat can&#x27;t be read connection refused");
  expect(text).toContain("Tested from peer 2.");
});
