import { generateKeyPairSync } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import Provider from "oidc-provider";

export const CLIENT = { client_id: "rscaler", client_secret: "a secret of the client" };

/** The people whom the provider knows, with their groups. */
const ACCOUNTS: Record<string, string[]> = {
  olga: ["staff", "cn=web,ou=teams"],
  nils: ["sales"],
};

const KEY = generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" });

/** The page of the provider. The one that comes with the package loads fonts from another site. */
const FORM = `<!doctype html><html lang="en"><title>Provider</title><link rel="icon" href="data:,">
<form method="post"><label>Account <input name="account"></label><button>Sign in</button></form>`;

export interface RunningProvider {
  issuer: string;
  stop: () => Promise<void>;
}

/** Starts a provider of OpenID Connect on a free port. Its one client needs its secret and PKCE. */
export async function startProvider(callback: string, groupsIn: "id_token" | "userinfo"): Promise<RunningProvider> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  // For a browser `localhost` is another site than the peers, so it holds back their cookies as it would with a real provider.
  const issuer = `http://localhost:${(server.address() as AddressInfo).port}`;
  const provider = new Provider(issuer, {
    clients: [{ ...CLIENT, redirect_uris: [callback] }],
    pkce: { required: () => true },
    jwks: { keys: [KEY] },
    cookies: { keys: ["a key for cookies"] },
    claims: { email: ["email", "email_verified"], profile: ["groups"] },
    conformIdTokenClaims: groupsIn === "userinfo",
    features: { devInteractions: { enabled: false }, userinfo: { enabled: groupsIn === "userinfo" } },
    ttl: { AccessToken: 600, AuthorizationCode: 600, Grant: 600, IdToken: 600, Interaction: 600, Session: 600 },
    findAccount: (_, accountId) => ({
      accountId,
      claims: () => ({
        sub: accountId,
        email: `${accountId}@example.org`,
        email_verified: true,
        groups: ACCOUNTS[accountId],
      }),
    }),
  });
  const handle = provider.callback();
  server.on("request", (request, response) =>
    request.url?.startsWith("/interaction/") ? interact(provider, request, response) : handle(request, response),
  );
  const stop = async () => {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  };
  return { issuer, stop };
}

/** Asks for the account, and then logs it in and agrees to all scopes. */
async function interact(provider: Provider, request: IncomingMessage, response: ServerResponse): Promise<void> {
  if (request.method === "GET") {
    response.setHeader("content-type", "text/html").end(FORM);
    return;
  }
  const accountId = new URLSearchParams((await request.toArray()).join("")).get("account") ?? "";
  if (!(accountId in ACCOUNTS)) {
    const refusal = { error: "access_denied", error_description: "this account is locked" };
    return provider.interactionFinished(request, response, refusal);
  }
  const { params } = await provider.interactionDetails(request, response);
  const grant = new provider.Grant({ accountId, clientId: CLIENT.client_id });
  grant.addOIDCScope(String(params["scope"]));
  return provider.interactionFinished(request, response, {
    login: { accountId },
    consent: { grantId: await grant.save() },
  });
}
