import createClient from "openapi-fetch";
import type { components, paths } from "../../generated/schema";
import { BASE_PATH } from "../lib/plane/basePath";

export type Schemas = components["schemas"];
export type Role = Schemas["Role"];
export type Problem = Schemas["Problem"];

/** An error that the API answered with. Status 0 means that there was no answer. */
export class ApiError extends Error {
  readonly status: number;
  readonly code: string;
  readonly fields: Schemas["FieldError"][];
  readonly requestId: string;

  constructor(problem: Partial<Problem> & { status: number }) {
    super(problem.detail || problem.title || `status ${problem.status}`);
    this.name = "ApiError";
    this.status = problem.status;
    this.code = problem.code ?? "";
    this.fields = problem.errors ?? [];
    this.requestId = problem.request_id ?? "";
  }
}

/** What is wrong with each field, by its JSON pointer, if an error of the API says so. */
export function fieldErrors(error: unknown): Map<string, string> {
  return new Map(error instanceof ApiError ? error.fields.map((field) => [field.pointer, field.detail]) : []);
}

const hooks = { csrf: "", ended: () => {} };

/** Sets the token that every write sends in addition to the session's cookie. */
export function setCsrf(csrf: string): void {
  hooks.csrf = csrf;
}

/** Sets what to do if a peer answers that the session has ended. */
export function onSessionEnd(ended: () => void): void {
  hooks.ended = ended;
}

const APPLIED = "x-rscaler-applied";
/** A peer that lags longer than this is better asked for what it has. */
const NEWS_MS = 3000;
let news = { index: 0, until: 0 };

/** Notes a log entry that some peer has applied. Behind a proxy, the next requests may reach another, which must catch up first. */
export function noteApplied(index: string | null | undefined): void {
  if (index) {
    const known = Date.now() < news.until ? news.index : 0;
    news = { index: Math.max(known, Number(index) || 0), until: Date.now() + NEWS_MS };
  }
}

/** Whether a proxy reports that it has no answer from a peer. Peers use these statuses too, such as for a JVM that is slow. */
async function isProxyFailure(response: Response): Promise<boolean> {
  if (![502, 503, 504].includes(response.status)) {
    return false;
  }
  const body: Partial<Problem> | null = await response
    .clone()
    .json()
    .catch(() => null);
  const hasPeerType = String(body?.type).startsWith("urn:rscaler:problem:");
  return !hasPeerType && !(body && response.headers.has(APPLIED));
}

async function ask(input: Request | string, init?: RequestInit): Promise<Response> {
  const response = await exchange(input, init);
  if (await isProxyFailure(response)) {
    const detail = `The peer does not answer: a proxy reports the status ${response.status}.`;
    throw new ApiError({ status: 0, code: "silent", detail });
  }
  return response;
}

async function exchange(input: Request | string, init?: RequestInit): Promise<Response> {
  try {
    const isRequest = input instanceof Request;
    if (isRequest && Date.now() < news.until) {
      input.headers.set(APPLIED, String(news.index));
    }
    const response = await fetch(input, init);
    if (isRequest && input.method !== "GET") {
      noteApplied(response.headers.get(APPLIED));
    }
    if (response.status === 401 && !new URL(response.url).pathname.endsWith("/session")) {
      hooks.ended();
    }
    return response;
  } catch (error) {
    if (error instanceof DOMException && error.name === "AbortError") {
      throw error;
    }
    throw new ApiError({ status: 0, code: "silent", detail: "The peer does not answer." });
  }
}

export const api = createClient<paths>({ baseUrl: BASE_PATH, fetch: ask });
api.use({
  onRequest({ request }) {
    if (request.method !== "GET" && hooks.csrf) {
      request.headers.set("x-csrf-token", hooks.csrf);
    }
    return request;
  },
});

/** The error that an answer describes. */
async function refused(response: Response): Promise<ApiError> {
  const problem = (await response.json().catch(() => ({}))) as Partial<Problem>;
  return new ApiError({ ...problem, status: response.status });
}

interface Answer<T> {
  data?: T;
  error?: unknown;
  response: Response;
}

/** Returns the data of an answer, or throws its error. */
export async function must<T>(answer: Promise<Answer<T>>): Promise<T> {
  const { data, error, response } = await answer;
  if (error !== undefined || !response.ok) {
    throw new ApiError({ ...(typeof error === "object" ? (error as Partial<Problem>) : {}), status: response.status });
  }
  return data as T;
}

/**
 * Makes sure that a request has its effect only once, even if it is sent again because no answer came. `wish` tells one request
 * from another: what is asked for, and where.
 */
export class Once {
  readonly #keys = new Map<string, string>();

  async ask<T>(wish: unknown, send: (header: { "Idempotency-Key": string }) => Promise<Answer<T>>): Promise<T> {
    const name = JSON.stringify(wish);
    // `randomUUID` exists only on pages that are served over TLS.
    const key = this.#keys.get(name) ?? `ui-${crypto.getRandomValues(new Uint32Array(4)).join("-")}`;
    this.#keys.set(name, key);
    try {
      return await must(send({ "Idempotency-Key": key }));
    } catch (error) {
      // The request was refused and had no effect. With the same key, the API would refuse each further try.
      if (error instanceof ApiError && error.status >= 400 && error.status < 500) {
        this.#keys.delete(name);
      }
      throw error;
    }
  }

  /** Forgets all requests: from now on each has its effect again, even one that was sent before. */
  done(): void {
    this.#keys.clear();
  }
}

/** Sends a request whose path is put together at run time, so that its types cannot be checked. */
export async function send<T>(
  method: "GET" | "POST" | "PUT" | "PATCH" | "DELETE",
  path: string,
  body?: unknown,
  headers: Record<string, string> = {},
  signal?: AbortSignal,
): Promise<T> {
  const raw = body instanceof Blob || typeof body === "string";
  const response = await ask(BASE_PATH + path, {
    method,
    // A page that is being left may still delete what it has made.
    keepalive: method === "DELETE",
    headers: {
      ...(method === "GET" ? {} : { "x-csrf-token": hooks.csrf }),
      ...(body === undefined || raw ? {} : { "content-type": "application/json" }),
      ...headers,
    },
    ...(signal ? { signal } : {}),
    ...(body === undefined ? {} : { body: raw ? (body as BodyInit) : JSON.stringify(body) }),
  });
  if (!response.ok) {
    throw await refused(response);
  }
  const isJson = response.headers.get("content-type")?.startsWith("application/json");
  return (isJson ? await response.json() : await response.text()) as T;
}

/** Lists are read up to about this many items. */
const ITEMS_MAX = 20_000;

/** All items of a list, read page by page. */
export async function all<T>(path: string, query: Record<string, string | undefined> = {}): Promise<T[]> {
  const items: T[] = [];
  let cursor: string | null = null;
  do {
    const search = new URLSearchParams({ limit: "1000" });
    for (const [key, value] of Object.entries(query)) {
      if (value !== undefined && value !== "") {
        search.set(key, value);
      }
    }
    if (cursor) {
      search.set("cursor", cursor);
    }
    const page: { items: T[]; next: string | null } = await send("GET", `${path}?${search}`);
    items.push(...page.items);
    cursor = page.next;
  } while (cursor && items.length < ITEMS_MAX);
  return items;
}
