/** Reads what the reason of a service advises. */

import { ADD_SERVICE } from "../plane/commands";

/** Whether a reason asks for a button that only the row of a service has. */
export function namesServiceButton(reason: string): boolean {
  return /rscaler services (add|grant|ignore) /.test(reason);
}

/** The values that a reason advises for the form of a server. `undefined` if the reason gives no such advice. */
export function advisedValues(reason: string): Record<string, string> | undefined {
  const advice = new RegExp(`rscaler ${ADD_SERVICE}`).exec(reason)?.groups;
  if (!advice) {
    return undefined;
  }
  const { options = "", server } = advice;
  // USER is a placeholder.
  const owner = /--owner (?!USER\b)(?<owner>\S+)/.exec(options)?.groups;
  return { server: String(server), ...owner, .../--(?<tls>tls)/.exec(options)?.groups };
}
