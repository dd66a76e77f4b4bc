import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import type { Schemas } from "../../api/client";
import { acceptMissing, followState } from "../../api/follow";
import { client } from "../../api/queries";
import { useMay } from "../../api/rights";
import { sayProblem } from "../../app/toast";
import { Confirm } from "../../components/Confirm";
import { Words } from "../../components/parts";
import { listText, plural } from "../../lib/graphs/value";

/** What a cluster follows, what it has found there, and what keeps its hosts from following. */
export function Following({ cluster, follow }: { cluster: string; follow: Schemas["Follow"] }) {
  const state = useQuery(followState(cluster)).data;
  if (!state) {
    return null;
  }
  const { listed, failure, doubt, missing, refused, remarks } = state;
  return (
    <>
      <p className="prose">
        <span className="quiet">Its hosts follow</span> <Source follow={follow} />
        {!failure && (
          <span className="quiet">
            , which {typeof listed === "number" ? `lists ${plural(listed, "host")}` : "has not been read yet"}
          </span>
        )}
      </p>
      {(failure || missing.length > 0 || refused.length > 0) && (
        <div className="problem" role="alert">
          {failure && (
            <p>
              The inventory cannot be read, so the hosts stay as they are: <Words text={failure} />
            </p>
          )}
          {missing.length > 0 && <Missing cluster={cluster} hosts={missing} doubt={doubt ?? ""} />}
          {refused.map((why) => (
            <p key={why}>
              <Words text={why} />
            </p>
          ))}
        </div>
      )}
      {remarks.length > 0 && (
        <details className="quiet">
          <summary>What was left out</summary>
          {remarks.map((remark) => (
            <p key={remark}>
              <Words text={remark} />
            </p>
          ))}
        </details>
      )}
    </>
  );
}

function Source({ follow: { url, tag, group } }: { follow: Schemas["Follow"] }) {
  return (
    <>
      {group && (
        <>
          the group <code>{group}</code> of{" "}
        </>
      )}
      {tag && "the EC2 tag "}
      {url || tag ? <code>{url || tag}</code> : "a script"}
    </>
  );
}

function Missing({ cluster, hosts, doubt }: { cluster: string; hosts: string[]; doubt: string }) {
  const mayDelete = useMay("admin", { cluster });
  // The question keeps its hosts, even if the inventory lacks more of them in the meantime.
  const [asked, setAsked] = useState<string[]>([]);
  const accept = () =>
    acceptMissing(cluster, asked).then((next) => client.setQueryData(followState(cluster).queryKey, next), sayProblem);
  return (
    <>
      <p>
        The inventory lacks {listText(hosts)}, but no host is deleted, because <Words text={doubt} />.{" "}
        {mayDelete && (
          <Button size="compact-sm" fz="xs" onClick={() => setAsked(hosts)}>
            Delete {plural(hosts.length, "host")}
          </Button>
        )}
      </p>
      <Confirm
        open={asked.length > 0}
        title={`Delete ${plural(asked.length, "host")}?`}
        text={`This deletes ${listText(asked)} from rscaler, and leaves the machines as they are. A host returns if the inventory lists it again.`}
        verb="Delete"
        onClose={() => setAsked([])}
        onYes={accept}
      />
    </>
  );
}
