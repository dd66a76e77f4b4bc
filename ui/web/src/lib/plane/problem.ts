/** Messages for errors whose text in the API is written for programs. */

const WORDS: Record<string, string> = {
  unknown: "The request timed out, so it may or may not have been applied. Check before you repeat it.",
  version_moved: "Nothing was saved: somebody else has changed this object since you opened it.",
};

export function problemText({ code, message }: { code: string; message: string }): string {
  return WORDS[code] ?? message;
}

/** Rounds numbers with rounding errors: 7.279999999999999 becomes 7.28. */
export function tidied(text: string): string {
  return text.replace(/\b\d+\.\d{10,}/g, (digits) => String(Number(Number(digits).toPrecision(6))));
}
