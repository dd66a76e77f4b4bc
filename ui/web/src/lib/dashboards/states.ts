/** The strips of a graph that draws states. */

import { namedColour } from "../graphs/colours";
import { type Aligned, PALETTE, seriesColour } from "../graphs/series";
import { type Format, readingColor, readingText } from "./readings";

export interface State {
  text: string;
  colour: string;
}

/** A time in one state, in ms. */
export interface Stretch extends State {
  from: number;
  to: number;
}

/** With few values, each is a state. With many, the values of one colour are a state. */
function statesOf(values: number[], format: Format): Map<number, State> {
  const colours = values.map((value, at) => {
    const color = readingColor(value, format);
    return color
      ? namedColour(color)
      : seriesColour(Math.floor((at * PALETTE.length) / Math.max(values.length, PALETTE.length)));
  });
  const textAt = (at: number) => readingText(values[at] ?? null, format);
  const ofColour = (colour: string) =>
    [...new Set([textAt(colours.indexOf(colour)), textAt(colours.lastIndexOf(colour))])].join(" to ");
  const texts = new Map([...new Set(colours)].map((colour) => [colour, ofColour(colour)]));
  return new Map(
    colours.map((colour, at) => [
      values[at] ?? 0,
      { colour, text: values.length > PALETTE.length ? (texts.get(colour) ?? "") : textAt(at) },
    ]),
  );
}

/**
 * The stretches of each line, and all states that occur. A point lasts until the next one, and a gap has no state.
 * States that came and went between two points share that time with the first of them.
 */
export function stripsOf(
  { times, values, extremes = [] }: Aligned,
  format: Format,
): { strips: Stretch[][]; states: State[] } {
  const between = extremes.flat().flatMap((one) => (one ? [one.min, one.max] : []));
  const occurring = [...new Set([...values.flat(), ...between])]
    .filter((one) => typeof one === "number")
    .sort((a, b) => a - b);
  const states = statesOf(occurring, format);
  const lastStep = (times.at(-1) ?? 0) - (times.at(-2) ?? (times.at(-1) ?? 0) - 15);
  const strips = values.map((line, row) => {
    const strip: Stretch[] = [];
    for (const [at, time] of times.entries()) {
      const reached = extremes[row]?.[at + 1];
      const passed = [reached?.min, reached?.max].filter((one) => one !== line[at + 1]);
      const some = [...new Set([line[at], ...passed])].flatMap((value) => states.get(value ?? Number.NaN) ?? []);
      const length = (times[at + 1] ?? time + lastStep) - time;
      const timeOf = (part: number) => Math.round((time + (length * part) / some.length) * 1000);
      for (const [part, state] of some.entries()) {
        const last = strip.at(-1);
        if (last?.text === state.text && last.to === timeOf(part)) {
          last.to = timeOf(part + 1);
        } else {
          strip.push({ ...state, from: timeOf(part), to: timeOf(part + 1) });
        }
      }
    }
    return strip;
  });
  return { strips, states: [...new Map([...states.values()].map((one) => [one.text, one])).values()] };
}
