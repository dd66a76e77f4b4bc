import { Button } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { useState } from "react";
import { client } from "../../api/queries";
import { useMay } from "../../api/rights";
import { Confirm } from "../Confirm";
import { Trouble } from "../parts";
import { fingerprintCommand, type OfferedKey, trust } from "./connection";

interface Props {
  offered: OfferedKey;
  /** Absent while the host that was tested is not saved like this. */
  node: string | undefined;
  onTrusted: (() => void) | undefined;
}

/** The key that a host shows, and a button to trust it. Only a key that has changed is a reason for alarm. */
export function TrustKey({ offered, node, onTrusted }: Props) {
  const may = useMay("admin");
  const [isAsking, setAsking] = useState(false);
  const record = useMutation({
    mutationFn: (name: string) => trust(name, offered),
    onSuccess: () => {
      void client.invalidateQueries({ queryKey: ["host-keys"] });
      onTrusted?.();
    },
  });
  return (
    <div className="stack" style={{ gap: 8, overflowWrap: "anywhere" }}>
      <p>
        <strong>{offered.changed ? "The key of this host has changed." : "This host is new."}</strong> Its fingerprint
        is <code>{offered.fingerprint}</code>
      </p>
      <p className="quiet small">
        {offered.changed && "Either the host was reinstalled, or another machine answers in its place. "}
        To compare, run this on the host: <code>{fingerprintCommand(offered)}</code>
      </p>
      {!may || !node ? (
        <p>{may ? "Save the host, then you can trust its key here." : "An admin of everything can trust this key."}</p>
      ) : (
        <div>
          <Button
            variant={offered.changed ? "default" : "filled"}
            loading={record.isPending}
            onClick={() => (offered.changed ? setAsking(true) : record.mutate(node))}
          >
            {offered.changed ? "Replace the recorded key" : "Trust this key"}
          </Button>
          <Confirm
            open={isAsking}
            title={`Replace the host key of ${node}?`}
            text="Commands and their secrets then go to the machine with the new key. Do this only if you know why the key has changed."
            verb="Replace"
            onClose={() => setAsking(false)}
            onYes={async () => record.mutate(node)}
          />
        </div>
      )}
      <Trouble error={record.error} />
    </div>
  );
}
