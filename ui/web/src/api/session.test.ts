import { afterEach, expect, test, vi } from "vitest";
import { api } from "./client";
import { currentSession, logIn, logOut } from "./session";

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
});

async function logOutWith(status: number) {
  vi.stubGlobal("document", { cookie: "" });
  vi.spyOn(api, "POST")
    .mockResolvedValueOnce({ data: { actor: "user/ada" }, response: new Response() })
    .mockResolvedValueOnce({ response: new Response(null, { status }) });
  await logIn({ ticket: "any" });
  return logOut();
}

test("a log-out that has failed does not look like one that has worked", async () => {
  await expect(logOutWith(503)).rejects.toThrow("You are still logged in");
  expect(currentSession()).not.toBeNull();
});

test.each([204, 401])("a log-out with the status %i ends the session", async (status) => {
  await logOutWith(status);
  expect(currentSession()).toBeNull();
});
