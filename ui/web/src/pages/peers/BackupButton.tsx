import { Button, Modal } from "@mantine/core";
import { useMutation } from "@tanstack/react-query";
import { backups } from "../../api/backups";
import { api, must } from "../../api/client";
import { client } from "../../api/queries";
import { say, sayProblem } from "../../app/toast";
import { Icon } from "../../components/Icon";
import { download } from "../../components/parts";

const FILE = "rscaler.backup";
const KEY_FILE = `${FILE}.recovery-key`;

/** Saves a backup. If nobody has saved a key for it yet, this also saves the recovery key, and returns it. */
async function saveBackup(): Promise<{ secret: string; publicKey: string } | null> {
  const backup = await must(api.GET("/api/v1/backup", { parseAs: "blob" }));
  const { recovery_key: key, has_saved_key } = await must(api.GET("/api/v1/backups"));
  const held = key?.held && !has_saved_key ? await must(api.POST("/api/v1/backups/recovery-key/fetch")) : null;
  download(FILE, backup, "application/octet-stream");
  if (held) {
    saveKey(held.recovery_key);
  }
  await must(api.POST("/api/v1/backups/written"));
  return key && held ? { secret: held.recovery_key, publicKey: key.public_key } : null;
}

function saveKey(secret: string): void {
  download(KEY_FILE, `${secret}\n`, "application/octet-stream");
}

/** Downloads a backup, and hands over the recovery key until a person confirms that it is saved. */
export function BackupButton() {
  const onSettled = () => client.invalidateQueries({ queryKey: backups.queryKey });
  const save = useMutation({
    mutationFn: saveBackup,
    onSuccess: (key) => key ?? say("The backup is downloaded. To restore it, you also need your recovery key."),
    onError: sayProblem,
    onSettled,
    gcTime: 0,
  });
  const confirm = useMutation({
    mutationFn: (public_key: string) =>
      must(api.POST("/api/v1/backups/recovery-key/confirm", { body: { public_key } })),
    onSuccess: () => {
      say("The recovery key is confirmed, and the peers have forgotten it.");
      save.reset();
    },
    onError: sayProblem,
    onSettled,
  });
  const key = save.data;
  return (
    <>
      <Button loading={save.isPending} onClick={() => save.mutate()} leftSection={<Icon name="download" size={14} />}>
        Download a backup
      </Button>
      <Modal opened={Boolean(key)} onClose={save.reset} closeOnClickOutside={false} title="Save the recovery key">
        {key && (
          <div className="stack">
            <p>
              The backup is encrypted, and this key opens it and all later ones. It was also downloaded as{" "}
              <code>{KEY_FILE}</code>. Move it into a password manager, apart from the backups.
            </p>
            <pre className="block" tabIndex={0} style={{ whiteSpace: "pre-wrap", overflowWrap: "anywhere" }}>
              {key.secret}
            </pre>
            <p>When you confirm, the peers forget the key, and it cannot be shown again.</p>
            <div className="row">
              <Button variant="filled" loading={confirm.isPending} onClick={() => confirm.mutate(key.publicKey)}>
                I have saved it
              </Button>
              <Button onClick={() => saveKey(key.secret)}>Download it again</Button>
              <Button onClick={save.reset}>Later</Button>
            </div>
          </div>
        )}
      </Modal>
    </>
  );
}
