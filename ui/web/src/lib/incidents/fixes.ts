/** What the page offers to end a trouble. */

import { KINDS, type Kind } from "../../api/kinds";
import { clusterPath } from "../navigation/paths";
import { inPageWords } from "../plane/commands";
import { isOfServer, objectName, type Trouble } from "./troubles";

/** The fixes that have a button of their own, which acts or opens a dialog. */
export type Act = "uncordon" | "set-up-pack" | "update-pack" | "resume" | "reclaim" | "server";

/** An act, or a link to the page on which an admin corrects the cause. */
export type Fix = Act | { text: string; to: (trouble: Trouble) => string };

function link(text: string, path: string): Fix {
  return { text, to: () => path };
}

function edit(kind: Kind, text = `Edit the ${KINDS[kind].one}`): Fix {
  const to = (trouble: Trouble) =>
    `/admin/${KINDS[kind].path}/${encodeURIComponent(objectName(trouble) ?? trouble.cluster ?? "")}`;
  return { text, to };
}

const CHOOSE_RECEIVERS = link("Choose receivers", "/notifications");
const SEE_RELEASES: Fix = { text: "See releases", to: ({ cluster }) => `${clusterPath(cluster ?? "")}?view=releases` };

/** By the `check` and the `cause` of a trouble. Some advice has an empty cause. */
const FIXES: Record<string, Fix> = {
  "backups/": link("Make a backup plan", "/admin/backup-plans/+new"),
  "backups/backup": link("See backup plans", "/admin/backup-plans"),
  "backups/keyring": link("Download a backup and its key", "/peers"),
  "backups/paused": "resume",
  "checks/log-missing": edit("counter"),
  "checks/remote-write": link("See counters", "/admin/counters"),
  "checks/server-unread": "set-up-pack",
  "checks/timed-out": edit("counter"),
  "checks/unit-missing": edit("counter"),
  "disks/": link("Change the settings", "/admin/settings"),
  "disks/configuration": link("See files", "/admin/files"),
  "inventories/inventory-fails": edit("cluster"),
  "inventories/inventory-shrinks": { text: "Review the hosts", to: ({ cluster }) => clusterPath(cluster ?? "") },
  "packs/pack-outdated": "update-pack",
  "receivers/": CHOOSE_RECEIVERS,
  "receivers/no-heartbeat": link("Set up a heartbeat", "/notifications"),
  "receivers/no-route": CHOOSE_RECEIVERS,
  "receivers/refused": edit("action", "Edit the receiver"),
  "scaling/disowned": "reclaim",
  "scaling/outdated": SEE_RELEASES,
  "scaling/release": SEE_RELEASES,
  "scaling/restored": "resume",
  "scaling/stranded": "uncordon",
  "triggers/blind": edit("trigger"),
  "triggers/host-withheld": edit("trigger"),
  "triggers/partial": edit("trigger"),
};

export function fixOf(trouble: Trouble): Fix | undefined {
  const fix = FIXES[`${trouble.check}/${trouble.cause}`];
  return fix ?? (isOfServer(trouble) ? "server" : undefined);
}

/** The causes and the checks that only a terminal can fix. */
const NEED_TERMINAL = ["keyring", "peers", "size-limit"];

/** What to do about a trouble. A command is left out if the trouble's fix or its page does the same. The text may be empty then. */
export function adviceOf({ check, cause, advice }: Trouble): string {
  if (NEED_TERMINAL.includes(cause) || NEED_TERMINAL.includes(check)) {
    return advice;
  }
  const words = inPageWords(advice).replace(/: `[^`]*rscaler [^`]*`$/, "");
  return /`rscaler /.test(words) ? "" : words;
}
