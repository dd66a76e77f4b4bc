// Writes the table of kinds from the API's description as TypeScript, so that the compiler knows each kind and its schema.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";

const kinds = JSON.parse(readFileSync("openapi.json", "utf8"))["x-kinds"];
const table = Object.fromEntries(kinds.map(({ kind, ...names }) => [kind, names]));
mkdirSync("generated", { recursive: true });
writeFileSync("generated/kinds.ts", `export const KINDS = ${JSON.stringify(table, null, 2)} as const;\n`);
