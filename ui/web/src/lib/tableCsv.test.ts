import { expect, test } from "vitest";
import { type CsvCell, tableCsv } from "./tableCsv";

const written = (cell: CsvCell) => tableCsv(["a"], [[cell]]).split("\r\n")[1];

test.each(["6.10", "5.10.0-28", "007", "1e5", "dec01", "1-mar", "12:30", "TRUE", "=1+1", "-1"])(
  "%s gets a quote",
  (text) => {
    expect(written(text)).toBe(`'${text}`);
  },
);

test.each(["web01", "6.1.0-18-amd64", "/1", "may", "2026-12-01T00:00:00Z", -6.5])("%s stays as it is", (cell) => {
  expect(written(cell)).toBe(String(cell));
});
