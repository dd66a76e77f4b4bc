import type { Hints } from "./hint";

export const project: Hints = {
  repository: {
    label: "Git repository",
    hint: "An HTTPS or SSH URL. Leave this empty to upload a directory with rscaler projects push.",
  },
  ref: { label: "Branch, tag or commit", hint: "If empty, the default branch." },
  secret: { label: "Key or token", hint: "A secret with the private key for SSH, or the token for HTTPS." },
  sync: {
    label: "Fetch it",
    hint: "If empty, only on request.",
    options: {
      "on-request": "on request, or on a schedule",
      "each-run": "for each run; if that fails, use the last version",
      "each-run-or-fail": "for each run; if that fails, the run fails",
    },
  },
  known_hosts: {
    label: "Keys of the SSH server",
    hint: "As ssh-keyscan prints them. If empty, the first key is recorded, and any other key is refused.",
  },
  ca: { label: "Trusted certificates", hint: "The name of a stored file. Needed only for a private certificate." },
};
