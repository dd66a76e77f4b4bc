/** The peer's texts are written for the command line, too. Where the page can do the same, it names its own button or place. */

/** The beginnings of commands, and what stands for them on the page. */
const ON_THE_PAGE = {
  uncordon: "“Uncordon”",
  cordon: "“Cordon”",
  resume: "“Resume” on Fleet",
  "machines reclaim": "“Reclaim” on Fleet",
  "scale explain": "the cluster's tab Scaling",
  "scale replace": "“Replace” on the cluster's tab Scaling",
  "actions test": "“Send a test message”",
  "test-connection": "“Test connection”",
  "host-keys forget": "“Replace the recorded key” on the host's page",
  "hosts prune": "the button on the cluster's page",
  "services grant": "“Grant…”",
  "projects sync": "“Fetch now”",
};

const COMMAND = new RegExp(`(run )?\`rscaler (${Object.keys(ON_THE_PAGE).join("|")})(?: [^\`]*)?\``, "g");

/** A name may contain dots, but the dot at the end of a sentence is no part of it. */
const WORD = String.raw`[^\s\x60]*[^\s\x60.,;]`;
const OPTIONS = `(?: --tls| --[a-z-]+ ${WORD})*`;
export const ADD_SERVICE = `services add (?<pack>${WORD}) (?<server>${WORD}) --from (?<node>${WORD})(?<options>${OPTIONS})`;

export const CONNECTION_BUTTON = "Address and log-in";
export const PACK_BUTTON = "Set up the pack";
export const PACK_IS_MISSING = /(reads this host: )see `rscaler packs list`/;

/** The scripts of packs write their commands without backticks. */
function commandPattern(pattern: string): RegExp {
  return new RegExp(`(?:run:? |with |record it with )?\x60?rscaler ${pattern}\x60?`, "g");
}

/** Commands and options that are replaced together with the words around them. */
const PHRASES: [RegExp, string][] = [
  [commandPattern(ADD_SERVICE), `choose “${CONNECTION_BUTTON}”`],
  [commandPattern(`services grant ${WORD}`), "choose “Grant…”"],
  [commandPattern(`services ignore ${WORD} ${WORD}`), "choose “Ignore”"],
  [commandPattern(`host-keys set ${WORD} KEY\x60, or `), ""],
  [PACK_IS_MISSING, `$1choose “${PACK_BUTTON}”`],
  [/from `rscaler releases [^`]*`, and give it with --\w+/, "from the list"],
  [/add `--forget`/, "give them up there"],
];

/** A text of the peer, without the commands that the page has a button for. */
export function inPageWords(text: string): string {
  const named = text.replace(
    COMMAND,
    (_, verb = "", command: keyof typeof ON_THE_PAGE) => verb.replace("run", "use") + ON_THE_PAGE[command],
  );
  return PHRASES.reduce((result, [phrase, words]) => result.replace(phrase, words), named);
}
