import { csv } from "./graphs/series";

export type CsvCell = string | number | null | undefined;

const MONTHS = "january february march april may june july august september october november december".split(" ");

/** Whether a spreadsheet may turn a text into a number, a date or a truth value, as it does with `6.10`, `1e5`, `dec01` and `true`. */
export function looksLikeValue(text: string): boolean {
  if (!/\d/.test(text)) {
    return /^\s*(true|false)\s*$/i.test(text);
  }
  const letters = text.toLowerCase().replace(/[^a-z]/g, "");
  const isMonth = letters.length >= 3 && MONTHS.some((month) => month.startsWith(letters));
  return /^(?!\/)[a-z\d .,:/+%$()-]*$/i.test(text) && (isMonth || ["", "e", "am", "pm"].includes(letters));
}

/** A table as a file for a spreadsheet: names and versions stay text, and the mark at its start says that it is UTF-8. */
export function tableCsv(header: readonly string[], rows: readonly (readonly CsvCell[])[]): string {
  const guarded = (cell: CsvCell) => (typeof cell === "string" && looksLikeValue(cell) ? `'${cell}` : cell);
  const cells = rows.map((row) => row.map(guarded));
  return `\ufeff${csv(header, cells)}\r\n`;
}
