import { BASE_PATH, currentPage } from "../lib/plane/basePath";
import { CALLBACK, providerAnswer, returnPath } from "../lib/plane/callback";
import { newStore, useStore } from "../lib/store";
import { ApiError, api, must, type Schemas, setCsrf } from "./client";

type Session = Schemas["Session"];
type State = { phase: "asking" } | { phase: "out"; why?: string; error?: unknown } | { phase: "in"; session: Session };

const state = newStore<State>({ phase: "asking" });

/**
 * A cookie which says that this browser has a session. Scripts cannot read the session's own cookie, and without this one the
 * page would have to ask the API each time, only to be refused.
 */
const HINT = "rscaler_logged_in";

function hint(): boolean {
  return document.cookie.split("; ").some((cookie) => cookie === `${HINT}=1`);
}

function setHint(has: boolean): void {
  // biome-ignore lint/suspicious/noDocumentCookie: the Cookie Store API is not everywhere, nor without TLS
  document.cookie = `${HINT}=1; Path=${BASE_PATH || "/"}; SameSite=Strict; Max-Age=${has ? 30 * 86_400 : 0}`;
}

function become(next: State): void {
  if (next.phase !== "asking") {
    setHint(next.phase === "in");
  }
  setCsrf(next.phase === "in" ? (next.session.csrf ?? "") : "");
  state.set(next);
}

/** Who is logged in; `asking` until that is known. */
export function useSession(): State {
  return useStore(state);
}

export function currentSession(): Session | null {
  const now = state.get();
  return now.phase === "in" ? now.session : null;
}

/** The key under which a tab remembers its page while the browser is at an identity provider. */
const ASKED_FOR = "rscaler.asked-for";

/** Sends the browser to an identity provider, which sends it back to `CALLBACK`. */
export async function goToProvider(name: string): Promise<void> {
  const { url } = await must(api.POST("/api/v1/login/providers/{name}", { params: { path: { name } } }));
  sessionStorage.setItem(ASKED_FOR, currentPage());
  location.assign(url);
}

/** Logs in with the answer of an identity provider, which must not stay in the address or in the browser's history. */
async function returnFromProvider(): Promise<void> {
  const answer = providerAnswer(location.search);
  const asked = sessionStorage.getItem(ASKED_FOR);
  sessionStorage.removeItem(ASKED_FOR);
  history.replaceState(null, "", BASE_PATH + returnPath(asked, location.origin));
  if ("refusal" in answer) {
    // Anybody can write a link with any text, so it is shown only if this tab has been at a provider.
    throw new Error(`The identity provider has not logged you in${asked === null ? "." : `: ${answer.refusal}`}`);
  }
  await logIn({ provider: answer });
}

const TICKET = "#ticket=";

/** Begins a session after a visit to an identity provider, or continues one by its cookie or by a ticket from another peer. */
export async function resume(): Promise<void> {
  let refusal: unknown;
  if (location.pathname === BASE_PATH + CALLBACK) {
    try {
      return await returnFromProvider();
    } catch (error) {
      refusal = error;
    }
  }
  const ticket = location.hash.startsWith(TICKET) ? decodeURIComponent(location.hash.slice(TICKET.length)) : null;
  if (ticket) {
    history.replaceState(history.state, "", location.pathname + location.search);
  }
  while (hint()) {
    try {
      become({ phase: "in", session: await must(api.GET("/api/v1/session")) });
      return;
    } catch (error) {
      if (error instanceof ApiError && error.status === 401) {
        break;
      }
      await new Promise((resolve) => setTimeout(resolve, 1000));
    }
  }
  if (ticket) {
    try {
      return await logIn({ ticket });
    } catch {
      // The log-in page is shown instead.
    }
  }
  become({ phase: "out", error: refusal });
}

export async function logIn(body: Partial<Schemas["NewSession"]>): Promise<void> {
  const session = await must(api.POST("/api/v1/session", { body: body as Schemas["NewSession"] }));
  become({ phase: "in", session });
}

/** If it fails, the cookie still opens the page, so the log-in page must not be shown. */
export async function logOut(): Promise<void> {
  await must(api.POST("/api/v1/logout")).catch((error: Error) => {
    if (!(error instanceof ApiError && error.status === 401)) {
      throw new Error(`You are still logged in, because the log-out has failed: ${error.message}`);
    }
  });
  become({ phase: "out" });
}

/** Shows the log-in page, because the session has ended. */
export function ended(): void {
  if (currentSession()) {
    become({ phase: "out", why: "Your session has ended." });
  }
}

const REFRESH_MS = 5 * 60_000;
setInterval(() => {
  if (currentSession() && document.visibilityState === "visible") {
    api
      .GET("/api/v1/session")
      .then(({ data, response }) => {
        if (data) {
          become({ phase: "in", session: data });
        } else if (response.status === 401) {
          ended();
        }
      })
      .catch(() => {});
  }
}, REFRESH_MS);
