import { afterEach, expect, it, vi } from "vitest";
import { Once, send } from "./client";

afterEach(() => {
  vi.unstubAllGlobals();
});

it.each([
  [502, "<html>Bad Gateway</html>", 0],
  [503, "", 0],
  [504, '{"type": "about:blank", "status": 504, "detail": "upstream timed out"}', 0],
  [504, '{"type": "urn:rscaler:problem:jvm_timed_out", "status": 504}', 504],
  [413, "<html>Too large</html>", 413],
])("takes the status %i with the body `%s` for the status %i", async (status, body, expected) => {
  vi.stubGlobal("fetch", async () => new Response(body, { status }));
  await expect(send("GET", "/api/v1/nodes")).rejects.toMatchObject({ status: expected });
});

it("asks again under the same key until all have succeeded, and under a new one after a refusal", async () => {
  const once = new Once();
  const ask = async (wish: string, status: number) => {
    let key = "";
    const send = async (header: { "Idempotency-Key": string }) => {
      key = header["Idempotency-Key"];
      return { data: status, response: new Response(null, { status }) };
    };
    await once.ask(wish, send).catch(() => {});
    return key;
  };
  const began = await ask("web01", 202);
  const failed = await ask("web02", 503);
  expect(failed).not.toBe(began);
  expect(await ask("web01", 202)).toBe(began);
  expect(await ask("web02", 409)).toBe(failed);
  expect(await ask("web02", 202)).not.toBe(failed);
  once.done();
  expect(await ask("web01", 202)).not.toBe(began);
});
