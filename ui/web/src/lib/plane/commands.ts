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
  "host-keys forget": "“Forget these keys” on the host's tab Host keys",
  "hosts prune": "the button on the cluster's page",
  "projects sync": "“Fetch now”",
};

const COMMAND = new RegExp(`(run )?\`rscaler (${Object.keys(ON_THE_PAGE).join("|")})(?: [^\`]*)?\``, "g");

/** Advice about the options of a command, and what a dialog asks for in their place. */
const OPTIONS: [RegExp, string][] = [
  [/from `rscaler releases [^`]*`, and give it with --\w+/, "from the list"],
  [/add `--forget`/, "give them up there"],
];

/** A text of the peer, without the commands that the page has a button for. */
export function inPageWords(text: string): string {
  const named = text.replace(
    COMMAND,
    (_, verb = "", command: keyof typeof ON_THE_PAGE) => verb.replace("run", "use") + ON_THE_PAGE[command],
  );
  return OPTIONS.reduce((result, [option, words]) => result.replace(option, words), named);
}
