import { Button, Modal, PasswordInput } from "@mantine/core";
import { onlineManager, useMutation } from "@tanstack/react-query";
import { useEffect, useState } from "react";
import { start, stop } from "../api/live";
import { currentSession, logIn, resume } from "../api/session";
import { Brand } from "../components/Brand";
import { Trouble } from "../components/parts";
import { BASE_PATH } from "../lib/plane/basePath";
import { personOf } from "../lib/plane/rights";

/** Covers a page with unsaved input after its session has ended, until `actor` has logged in again. */
export function LoginAgain({ actor, onDiscard }: { actor: string; onDiscard: () => void }) {
  const [secret, setSecret] = useState("");
  const isToken = actor.startsWith("token/");
  // A visit to an identity provider would unload this tab, so it takes another one.
  const isOfProvider = actor.startsWith("oidc/");
  const again = useMutation({
    networkMode: "always",
    mutationFn: async () => {
      await (isOfProvider
        ? resume()
        : logIn(isToken ? { token: secret } : { user: personOf(actor), password: secret }));
      if (!currentSession()) {
        throw new Error("You have not logged in yet.");
      }
      start();
    },
  });
  // The covered page must not ask for anything: each request would be refused.
  useEffect(() => {
    stop();
    onlineManager.setOnline(false);
    return () => onlineManager.setOnline(true);
  }, []);
  return (
    <Modal.Root opened fullScreen zIndex={1000} onClose={() => {}}>
      <Modal.Content aria-label="Log in again">
        <div className="login">
          <form
            onSubmit={(event) => {
              event.preventDefault();
              again.mutate();
            }}
          >
            <Brand />
            <p>
              Your session has ended. What you typed is still here: log in again as <strong>{personOf(actor)}</strong>{" "}
              to save it.
            </p>
            {isOfProvider ? (
              <Button component="a" href={`${BASE_PATH}/`} target="_blank" size="sm">
                Log in in a new tab
              </Button>
            ) : (
              <PasswordInput
                label={isToken ? "Token" : "Password"}
                autoComplete={isToken ? "off" : "current-password"}
                data-autofocus
                value={secret}
                onChange={(event) => setSecret(event.currentTarget.value)}
              />
            )}
            <Trouble error={again.error} />
            <Button type="submit" variant="filled" size="sm" loading={again.isPending}>
              {isOfProvider ? "Then continue here" : "Log in"}
            </Button>
            <p>
              <button type="button" className="linkish" onClick={onDiscard}>
                Discard it, and change the user
              </button>
            </p>
          </form>
        </div>
      </Modal.Content>
    </Modal.Root>
  );
}
