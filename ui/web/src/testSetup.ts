/**
 * Runs before each file of unit tests. The files share a process, so that the libraries are loaded only once. Our own modules
 * and the globals start anew.
 */
import { afterAll, vi } from "vitest";

vi.resetModules();
vi.stubGlobal("location", { hash: "", origin: "http://here", hostname: "here", pathname: "/", search: "" });

afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  vi.unstubAllEnvs();
});
