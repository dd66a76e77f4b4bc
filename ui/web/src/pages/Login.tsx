import { Button, Divider, PasswordInput, TextInput } from "@mantine/core";
import { useMutation, useQuery } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { client, loginProviders } from "../api/queries";
import { goToProvider, logIn } from "../api/session";
import { Brand } from "../components/Brand";
import { Trouble } from "../components/parts";
import "./Login.css";

/**
 * Logs in at an identity provider, by name and password, or by a token as long as there are no users. Afterwards the page that was
 * asked for is shown. `error` says why a log-in at a provider has failed.
 */
export function Login({ why, error }: { why?: string | undefined; error?: unknown }) {
  const ways = useQuery({ ...loginProviders, staleTime: 0 }).data;
  const [chosen, setByToken] = useState<boolean>();
  const byToken = chosen ?? Boolean(ways?.no_users);
  const [user, setUser] = useState("");
  const [secret, setSecret] = useState("");
  const begin = useMutation({
    mutationFn: () => logIn(byToken ? { token: secret } : { user, password: secret }),
  });
  useEffect(() => {
    document.title = "Log in · rscaler";
  }, []);
  return (
    <div className="login">
      <form
        onSubmit={(event) => {
          event.preventDefault();
          setByToken(byToken);
          // Nothing that another user has read must be shown.
          client.clear();
          begin.mutate();
        }}
        aria-label="Log in"
      >
        <h1 className="row">
          <Brand />
          <span className="sr">Log in</span>
        </h1>
        {why && <p className="quiet">{why} Log in to go on where you were.</p>}
        {ways?.no_users && ways.providers.length === 0 && (
          <p>There are no users yet. Log in with a token to create the first one.</p>
        )}
        <Providers error={error} isOutdated={!begin.isIdle} />
        {!byToken && (
          <TextInput
            label="User"
            value={user}
            onChange={(event) => setUser(event.currentTarget.value)}
            autoComplete="username"
            autoCapitalize="none"
            autoFocus
            required
            withAsterisk={false}
          />
        )}
        <PasswordInput
          key={byToken ? "token" : "password"}
          {...(byToken ? TOKEN : PASSWORD)}
          value={secret}
          onChange={(event) => setSecret(event.currentTarget.value)}
          required
          withAsterisk={false}
        />
        <Trouble error={begin.error} />
        <Button type="submit" variant="filled" size="sm" loading={begin.isPending}>
          Log in
        </Button>
        <p hidden={byToken && Boolean(ways?.no_users)}>
          <button
            type="button"
            className="linkish"
            onClick={() => {
              setByToken(!byToken);
              setSecret("");
              begin.reset();
            }}
          >
            {byToken ? "With a name and a password" : "With a token"}
          </button>
        </p>
      </form>
    </div>
  );
}

/** A button for each identity provider. The error of an earlier log-in is outdated once somebody sends the form. */
function Providers({ error, isOutdated }: { error: unknown; isOutdated: boolean }) {
  const providers = useQuery(loginProviders).data?.providers ?? [];
  const go = useMutation({ mutationFn: goToProvider });
  const problem = go.isIdle ? !isOutdated && error : go.error;
  return (
    <>
      {providers.map(({ name }) => (
        <Button key={name} size="sm" loading={go.isPending && go.variables === name} onClick={() => go.mutate(name)}>
          Continue with {name}
        </Button>
      ))}
      <Trouble error={problem} />
      {providers.length > 0 && <Divider label="or" />}
    </>
  );
}

const PASSWORD = { label: "Password", autoComplete: "current-password" };

const TOKEN = {
  label: "Token",
  description: "The first token is in the file admin.token, in the data directory of the first peer.",
  autoComplete: "off",
  autoFocus: true,
};
