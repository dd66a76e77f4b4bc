import { Button, PasswordInput, TextInput } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useNavigate } from "react-router";
import { api, fieldErrors, Once } from "../../api/client";
import { client, loginProviders } from "../../api/queries";
import { logIn } from "../../api/session";
import { Trouble } from "../../components/parts";
import { ADD_HOSTS } from "../../lib/setup/paths";

/** Creates an admin, and goes on as that user instead of with the token. */
export function FirstUser() {
  const [name, setName] = useState("admin");
  const [password, setPassword] = useState("");
  const [once] = useState(() => new Once());
  const navigate = useNavigate();
  const create = useMutation({
    mutationFn: async () => {
      const body = { name, password, role: "admin" as const };
      await once.ask(body, (header) => api.POST("/api/v1/users", { body, params: { header } }));
      await logIn({ user: name, password });
      await navigate(ADD_HOSTS);
      await client.invalidateQueries(loginProviders);
    },
  });
  const errors = fieldErrors(create.error);
  return (
    <form
      className="stack"
      aria-label="Create the first user"
      onChange={() => create.isError && create.reset()}
      onSubmit={(event) => {
        event.preventDefault();
        create.mutate();
      }}
    >
      <h2>Create the first user</h2>
      <p className="quiet">
        The first user is an admin. From now on you log in with this user's password, and the token can stay in its
        file. Next, you add hosts.
      </p>
      <TextInput
        label="User"
        value={name}
        onChange={(event) => setName(event.currentTarget.value)}
        error={errors.get("/name")}
        autoComplete="username"
        autoCapitalize="none"
        required
        withAsterisk={false}
      />
      <PasswordInput
        label="Password"
        description="At least 8 characters."
        value={password}
        onChange={(event) => setPassword(event.currentTarget.value)}
        error={errors.get("/password")}
        autoComplete="new-password"
        autoFocus
        required
        withAsterisk={false}
      />
      {!errors.has("/name") && !errors.has("/password") && <Trouble error={create.error} />}
      <div className="row wide">
        <Button type="submit" variant="filled" size="sm" loading={create.isPending}>
          Create user
        </Button>
        <Link className="link small" to={ADD_HOSTS}>
          Skip, and add hosts
        </Link>
      </div>
    </form>
  );
}
