/** What can be told about a private key from its text. The peer checks the rest. */

/** No key file is larger. */
export const KEY_BYTES_MAX = 64 * 1024;

/** The secret with the key that a peer makes. Its name is fixed, so that a host that was prepared earlier still accepts the key. */
export const MADE_KEY_SECRET = "rscaler-ssh-key";

/** The secret that a key or a password refers to, unless it is stored in its own object. */
export function secretName(text: unknown): string | undefined {
  return (text as { secret?: string } | null | undefined)?.secret;
}

/** The line of shell that lets a key log in. It begins a new line, because the file may lack its last line break. */
export function authorizeCommand(publicKey: string): string {
  const quoted = `'${publicKey.trim().replaceAll("'", "'\\''")}'`;
  return `(umask 077; mkdir -p ~/.ssh; printf '\\n%s\\n' ${quoted} >> ~/.ssh/authorized_keys)`;
}

/** Why a text is no private key, or `undefined`. */
export function keyProblem(text: string): string | undefined {
  if (text.trim() === "") {
    return "Paste a private key, choose its file, or make a key.";
  }
  if (/^\s*(ssh-|ecdsa-|sk-)|BEGIN [A-Z\d ]*PUBLIC KEY/.test(text)) {
    return "This is a public key. The private key is in the file without .pub.";
  }
  const isWhole = ["BEGIN", "END"].every((word) => new RegExp(`-----${word} [A-Z ]*PRIVATE KEY-----`).test(text));
  return isWhole || text.includes("PuTTY-User-Key-File")
    ? undefined
    : "This private key is incomplete. Paste the whole file, with the lines BEGIN and END.";
}

/** `openssh-key-v1` and the cipher `none`, in base64. */
const UNENCRYPTED = "b3BlbnNzaC1rZXktdjEAAAAABG5vbmU";

export function needsPassphrase(text: string): boolean {
  const start = /BEGIN OPENSSH PRIVATE KEY-----\s+(\S+)/.exec(text)?.[1];
  return start ? !start.startsWith(UNENCRYPTED) : /BEGIN ENCRYPTED|4,ENCRYPTED|^Encryption: (?!none)/m.test(text);
}
