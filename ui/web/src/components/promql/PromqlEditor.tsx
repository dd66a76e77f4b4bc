import {
  acceptCompletion,
  autocompletion,
  closeBrackets,
  closeBracketsKeymap,
  closeCompletion,
  completionStatus,
} from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap, insertNewlineAndIndent } from "@codemirror/commands";
import { bracketMatching } from "@codemirror/language";
import { Annotation } from "@codemirror/state";
import { EditorView, keymap, placeholder, tooltips } from "@codemirror/view";
import { useEffect, useLayoutEffect, useRef } from "react";
import { promqlLanguage } from "./language";
import type { PromqlProps } from "./PromqlInput";
import { theme } from "./theme";

/** Marks changes that the page made itself, so that they are not reported as typed. */
const given = Annotation.define<true>();

export default function PromqlEditor(props: PromqlProps) {
  const { value, label } = props;
  const place = useRef<HTMLDivElement>(null);
  const view = useRef<EditorView | null>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    if (!place.current) {
      return;
    }
    const run = () => {
      latest.current.onRun?.();
      return true;
    };
    const made = new EditorView({
      parent: place.current,
      doc: latest.current.value,
      extensions: [
        history(),
        closeBrackets(),
        bracketMatching(),
        autocompletion({ icons: false }),
        // CodeMirror closes only a list that is open. One that is still being fetched would open later, and stay.
        EditorView.domEventObservers({
          blur: (_, editor) => {
            if (completionStatus(editor.state) === "pending") {
              queueMicrotask(() => closeCompletion(editor));
            }
          },
        }),
        keymap.of([
          { key: "Enter", run, shift: insertNewlineAndIndent },
          { key: "Mod-Enter", run },
          { key: "Tab", run: acceptCompletion },
          ...closeBracketsKeymap,
          ...defaultKeymap,
          ...historyKeymap,
        ]),
        promqlLanguage(),
        theme,
        // A dialog would cut the list off.
        tooltips({ parent: document.body }),
        placeholder("A metric or an expression. Ctrl and Space suggests some."),
        EditorView.lineWrapping,
        // Escape closes the list, and must not close a dialog around it with all that was typed.
        EditorView.contentAttributes.of({ "aria-label": label, "data-mantine-stop-propagation": "true" }),
        EditorView.updateListener.of((update) => {
          if (update.docChanged && !update.transactions.some((one) => one.annotation(given))) {
            latest.current.onChange(update.state.doc.toString());
          }
        }),
      ],
    });
    view.current = made;
    return () => made.destroy();
  }, [label]);
  // A later effect could run after the next key, and would undo it.
  useLayoutEffect(() => {
    const now = view.current;
    if (now && now.state.doc.toString() !== value) {
      now.dispatch({ changes: { from: 0, to: now.state.doc.length, insert: value }, annotations: given.of(true) });
    }
  }, [value]);
  return <div className="promql" ref={place} />;
}
