import { ApiError, send } from "../../../api/client";
import type { Document } from "../../../api/kinds";
import { client, objects } from "../../../api/queries";
import { documentsOf, placeIn, type Queries } from "../../../lib/triggers/form/queries";

const TAKEN = { pointer: "/name", detail: "This name is taken." };
const CHANGED =
  "Somebody else has changed this trigger or its expression. Copy what you want to keep, and press Undo all to see their version.";

/** Saves a trigger and the counters of its expressions: all of them, or none. */
export async function store(
  value: Record<string, unknown>,
  version: number | undefined,
  queries: Queries,
): Promise<Document> {
  const counters = await client.fetchQuery({ ...objects("counter"), staleTime: 0 });
  const documents = documentsOf(
    value,
    version,
    queries,
    counters.map(({ name }) => name),
  );
  try {
    await send("POST", "/api/v1/apply", documents);
  } catch (error) {
    if (!(error instanceof ApiError) || error.fields.length === 0) {
      throw error;
    }
    const { status, code, message, fields } = error;
    // The fields of a conflict are differences, not mistakes. After 412 the form reads the newer version.
    if (status === 409) {
      throw new ApiError(version ? { status: 412, detail: CHANGED } : { status, errors: [TAKEN] });
    }
    const errors = fields.map((one) => ({ ...one, pointer: placeIn(documents, one.pointer) }));
    throw new ApiError({ status, code, detail: message, errors });
  }
  await client.invalidateQueries({ queryKey: ["counter"] });
  return value as Document;
}
