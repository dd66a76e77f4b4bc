/** What people are told before a change of a scaling policy launches or removes machines. */

import type { Schemas } from "../../api/client";
import { client, objects } from "../../api/queries";
import { scalingPreview } from "../../api/scaling";
import { unitsOf } from "../../lib/fleet/fleet";
import { blindText, type Draft, draftOf, saveQuestion } from "../../lib/scaling/preview";

type Document = Record<string, unknown>;

function previewOf(policy: Draft) {
  return client.fetchQuery({ ...scalingPreview(policy), staleTime: 0, retry: false });
}

/** The first instance type that a policy launches, if its machines come from EC2. */
async function instanceTypeOf({ deploy }: Draft): Promise<string | undefined> {
  const action = (await client.ensureQueryData(objects("action"))).find(({ name }) => name === deploy);
  if (!action || !("ec2_profile" in action)) {
    return undefined;
  }
  const profiles = await client.ensureQueryData(objects("ec2-profile"));
  return [profiles.find(({ name }) => name === action.ec2_profile)?.instance_type ?? []].flat()[0];
}

/** What to ask before a policy is saved; `null` if that neither launches nor removes a machine. */
export async function sizeQuestion(document: Document) {
  const policy = draftOf(document);
  const preview = await previewOf(policy);
  const units = unitsOf(client.getQueryData(objects("counter").queryKey) ?? []);
  return saveQuestion(preview, policy, units, await instanceTypeOf(policy).catch(() => undefined));
}

/** A paragraph for each scaling policy that these changes create or update. A policy that is not among `documents` gets a warning. */
export async function sizeNotes(changes: readonly Schemas["Applied"][], documents: readonly Document[]) {
  const notes: string[] = [];
  for (const { kind, name, effect } of changes) {
    if (kind === "scaling-policy" && ["created", "updated"].includes(effect)) {
      const unknown = `The scaling policy ${name} may launch or remove machines at once. There is no preview for it.`;
      const document = documents.find((one) => one["kind"] === kind && one["name"] === name);
      notes.push(document ? await noteOn(document).catch(() => unknown) : unknown);
    }
  }
  return notes;
}

async function noteOn(document: Document): Promise<string> {
  const question = await sizeQuestion(document);
  const policy = draftOf(document);
  const preview = client.getQueryData(scalingPreview(policy).queryKey);
  const calm = ["It launches nothing now.", preview && blindText(preview, policy)];
  return [`Scaling policy ${document["name"]}:`, ...(question?.text ?? calm)].filter(Boolean).join(" ");
}
