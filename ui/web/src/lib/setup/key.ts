/** What can be told about a private key from its text. The peer checks the rest. */

/** No key file is larger. */
export const KEY_BYTES_MAX = 64 * 1024;

/** Why a text is no private key, or `undefined`. */
export function keyProblem(text: string): string | undefined {
  if (text.trim() === "") {
    return "Paste a private key, or choose its file.";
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
