import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { EditorView } from "@codemirror/view";
import { tags } from "@lezer/highlight";

export const theme = [
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: [tags.function(tags.variableName), tags.keyword], color: "var(--accent)" },
      { tag: tags.labelName, color: "var(--recovering)" },
      { tag: tags.string, color: "var(--ok)" },
      { tag: tags.number, color: "var(--pending)" },
      { tag: tags.comment, color: "var(--quiet)", fontStyle: "italic" },
    ]),
  ),
  EditorView.theme({
    "&.cm-focused": { outline: "none" },
    ".cm-scroller": { font: "inherit", maxHeight: "40vh" },
    ".cm-content": { caretColor: "var(--text)", padding: "7px 4px" },
    ".cm-placeholder": { color: "var(--quiet)", fontFamily: "var(--sans)" },
    ".cm-tooltip": {
      background: "var(--surface)",
      border: "1px solid var(--line-strong)",
      borderRadius: "6px",
      boxShadow: "var(--shadow)",
      color: "var(--text)",
      fontSize: "12.5px",
    },
    ".cm-tooltip.cm-tooltip-autocomplete > ul": { fontFamily: "var(--mono)", maxHeight: "19em", padding: "4px" },
    ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { borderRadius: "4px", padding: "4px 8px" },
    ".cm-tooltip-autocomplete ul li[aria-selected]": { background: "var(--accent-soft)", color: "var(--text)" },
    ".cm-completionMatchedText": { color: "var(--accent)", textDecoration: "none" },
    ".cm-completionDetail": { color: "var(--quiet)", fontFamily: "var(--sans)", fontStyle: "normal" },
  }),
];
