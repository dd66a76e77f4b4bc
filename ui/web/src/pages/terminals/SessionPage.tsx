import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { Link, useParams } from "react-router";
import { api, must, type Schemas } from "../../api/client";
import { useMay } from "../../api/rights";
import { recording, recordingPath, terminalSession } from "../../api/terminalSessions";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded, When, Words } from "../../components/parts";
import { SessionState } from "../../components/runs/SessionTable";
import { Took } from "../../components/runs/Took";
import { BASE_PATH } from "../../lib/plane/basePath";
import { personOf } from "../../lib/plane/rights";
import { Player } from "./Player";

/** One session in a terminal, which is played. */
export function SessionPage() {
  const id = Number(useParams().id);
  const session = useQuery(terminalSession(id));
  const place = { node: session.data?.node };
  const mayWatch = useMay("terminals", place);
  const mayClose = useMay("operator", place);
  const recorded = useQuery({ ...recording(id), enabled: mayWatch });
  const [isClosing, setClosing] = useState(false);
  const isOpen = session.data && !session.data.ended;
  return (
    <>
      <Confirm
        open={isClosing}
        title="Close this terminal?"
        text="The person is disconnected, and programs that run in the terminal may end."
        verb="Close terminal"
        onClose={() => setClosing(false)}
        onYes={async () => {
          await must(api.POST("/api/v1/runs/{id}/cancel", { params: { path: { id } } })).catch(sayProblem);
          setClosing(false);
        }}
      />
      <Head
        title={`Session ${id}`}
        crumbs={[{ to: "/sessions", text: "Sessions" }]}
        actions={
          <>
            {mayClose && isOpen && (
              <Button leftSection={<Icon name="stop" size={14} />} onClick={() => setClosing(true)}>
                Close terminal
              </Button>
            )}
            {mayWatch && (
              <Button
                component="a"
                href={BASE_PATH + recordingPath(id)}
                download={`session-${id}.cast`}
                leftSection={<Icon name="download" size={14} />}
              >
                Save as a file
              </Button>
            )}
          </>
        }
      >
        {session.data && <SessionState session={session.data} />}
      </Head>
      {session.data && <Summary session={session.data} />}
      {mayWatch && isOpen && <p className="quiet">This terminal is still open. Reload the page to see more.</p>}
      {mayWatch ? (
        <Loaded query={recorded} lines={8}>
          {(found) =>
            found.frames.length === 0 ? (
              <Empty title="Nothing is recorded of it." />
            ) : (
              <Player key={id} recording={found} />
            )
          }
        </Loaded>
      ) : (
        <Empty title="To watch this recording, you need the right to use terminals on its host." />
      )}
    </>
  );
}

function Summary({
  session: { node, by, from, command, started, ended, reason, peer },
}: {
  session: Schemas["TerminalSession"];
}) {
  return (
    <p>
      {command ? <code>{command}</code> : "A shell"} on{" "}
      <Link className="link" to={`/hosts/${encodeURIComponent(node)}`}>
        {node}
      </Link>{" "}
      <span className="quiet">
        by {personOf(by)}
        {from && ` from ${from}`}
        {peer && ` through ${peer}`} · <When at={started} as="moment" /> · <Took begin={started} end={ended} />
      </span>{" "}
      {reason && <Words text={reason} />}
    </p>
  );
}
