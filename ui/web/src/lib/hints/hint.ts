/** What a form says about a field. A text alone is the hint; an empty one means that the label is enough. */
export type Hint =
  | string
  | {
      /** Without it, the label is made from the field's name. */
      label?: string;
      hint?: string;
      /** The labels of the options, by their values. A switch that has them becomes a choice, with a default besides. */
      options?: Record<string, string>;
      /** The hint that is shown while an option is chosen, by its value. */
      about?: Record<string, string>;
      /** Options that the API refuses for this field. `text` is the form in which a text is entered directly. */
      without?: string[];
      /** See `Field.isRare`. */
      isRare?: true;
      /** A number that may be typed as `60%`. */
      takesPercent?: true;
      /** See `Field.isFor`. */
      isFor?: (object: Record<string, unknown>) => boolean;
    };

/**
 * The hints of a kind, by the places of its fields: `port`, or `when.counter` within a list or an object. A field that only one
 * type has begins with that type: `copy:mode`, `rules.step:add`.
 */
export type Hints = Record<string, Hint>;

/** The fields that all kinds have. */
export const COMMON: Hints = {
  name: "Lower-case letters, digits, hyphens, underscores and dots. You cannot change it later.",
  description: "",
  labels: "To find this object in lists, such as team=shop.",
};

/** For credentials that the API takes only from a secret. */
export const SECRET_ONLY = { without: ["text", "file"], options: { secret: "from a secret" } };

export const COMPARISONS = {
  ">": "above",
  ">=": "at or above",
  "<": "below",
  "<=": "at or below",
  "==": "equal to",
  "!=": "not equal to",
};

/** These hints, with some fields marked as rare. */
export function withRare(rare: string[], hints: Hints): Hints {
  const marked = (hint: Hint = ""): Hint => ({ ...(typeof hint === "string" ? { hint } : hint), isRare: true });
  return { ...hints, ...Object.fromEntries(rare.map((key) => [key, marked(hints[key] ?? COMMON[key])])) };
}

/** The parameters of actions and jobs. */
export const PARAMETERS: Hints = {
  "parameters.name": "Letters, digits and underscores.",
  "parameters.description": "Shown to the person who enters the value.",
  "parameters.default": "The value if none is given.",
  "parameters.choices": "If empty, any value.",
  "parameters.pattern": "A regular expression for the whole value.",
  "parameters.required": "",
  "parameters.secret": "The value is masked in the output, and erased when the run ends.",
};
