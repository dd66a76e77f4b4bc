import { Button, Menu, Modal } from "@mantine/core";
import { useState } from "react";
import { api, must, type Schemas } from "../../api/client";
import { sayProblem } from "../../app/toast";
import { Icon } from "../../components/Icon";
import { When } from "../../components/parts";

/** Makes a token for a new peer, and says how to start that peer. `leader` is the address that it joins at. */
export function JoinButton({ leader }: { leader: string | undefined }) {
  const [token, setToken] = useState<Schemas["IssuedToken"] | null>(null);
  const join = async (role: "voter" | "learner") => {
    const body = { role, ttl: null } as unknown as Schemas["JoinToken"];
    setToken(await must(api.POST("/api/v1/peers/join-tokens", { params: {}, body })));
  };
  return (
    <>
      <Menu position="bottom-end">
        <Menu.Target>
          <Button leftSection={<Icon name="plus" size={14} />}>Let a peer join</Button>
        </Menu.Target>
        <Menu.Dropdown>
          <Menu.Item onClick={() => void join("voter").catch(sayProblem)}>As a voter</Menu.Item>
          <Menu.Item onClick={() => void join("learner").catch(sayProblem)}>
            As a learner, which does not vote
          </Menu.Item>
        </Menu.Dropdown>
      </Menu>
      <Modal opened={token !== null} onClose={() => setToken(null)} title="On the machine of the new peer" size="lg">
        <div className="stack">
          <p>
            Replace HOST with the address of the new machine, and run this command on it. The command asks for the token
            below.
          </p>
          <pre
            className="block"
            tabIndex={0}
          >{`rscaler server --data-dir /var/lib/rscaler --api HOST:7700 --peer HOST:7701 --join ${leader ?? "PEER"} --join-token-file -`}</pre>
          <pre className="block" tabIndex={0}>
            {token?.token}
          </pre>
          <p className="quiet small">
            The token works once, and expires <When at={token?.expires} />.
          </p>
        </div>
      </Modal>
    </>
  );
}
