import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link } from "react-router";
import { loginProviders } from "../../api/queries";
import { Wait } from "../../components/parts";
import { ADD_HOSTS } from "../../lib/setup/paths";
import { FirstUser } from "./FirstUser";
import { Steps } from "./Steps";

/** What Fleet shows to an admin while there are no hosts. */
export default function Welcome() {
  const { data, isPending } = useQuery(loginProviders);
  if (isPending) {
    return <Wait lines={4} />;
  }
  const needsUser = data?.no_users && data.providers.length === 0;
  return (
    <section className="card welcome" aria-label="Get started">
      {!needsUser && <Steps at={0} />}
      {needsUser ? (
        <FirstUser />
      ) : (
        <div className="stack">
          <h2>Add your first hosts</h2>
          <p className="quiet">
            You need their addresses and an SSH key, which rscaler can make for you. Nothing is installed on them, and
            in a minute you see their CPU, memory, disks and network.
          </p>
          <div>
            <Button component={Link} to={ADD_HOSTS} variant="filled" size="sm">
              Add hosts
            </Button>
          </div>
          <p className="quiet small">
            In a terminal: <code>rscaler hosts add ops@10.0.0.11</code>
          </p>
        </div>
      )}
    </section>
  );
}
