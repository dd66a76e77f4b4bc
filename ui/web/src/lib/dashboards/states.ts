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

/** The stretches of each line, and all states that occur. A point lasts until the next one, and a gap has no state. */
export function stripsOf({ times, values }: Aligned, format: Format): { strips: Stretch[][]; states: State[] } {
  const occurring = [...new Set(values.flat())].filter((one) => typeof one === "number").sort((a, b) => a - b);
  const states = statesOf(occurring, format);
  const lastStep = (times.at(-1) ?? 0) - (times.at(-2) ?? (times.at(-1) ?? 0) - 15);
  const strips = values.map((line) => {
    const strip: Stretch[] = [];
    for (const [at, time] of times.entries()) {
      const state = states.get(line[at] ?? Number.NaN);
      const last = strip.at(-1);
      const to = (times[at + 1] ?? time + lastStep) * 1000;
      if (state && last?.text === state.text && last.to === time * 1000) {
        last.to = to;
      } else if (state) {
        strip.push({ ...state, from: time * 1000, to });
      }
    }
    return strip;
  });
  return { strips, states: [...new Map([...states.values()].map((one) => [one.text, one])).values()] };
}
