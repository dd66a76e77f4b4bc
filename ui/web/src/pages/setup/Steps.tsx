import { Icon } from "../../components/Icon";
import "./setup.css";

const STEPS = ["Add hosts", "Trust their keys", "Watch them"];

/** The way from no host to graphs. `at` counts the steps that are done. */
export function Steps({ at }: { at: number }) {
  return (
    <ol className="setup-steps" aria-label="Steps">
      {STEPS.map((text, index) => (
        <li key={text} aria-current={index === at ? "step" : undefined} className={index < at ? "done" : undefined}>
          <span aria-hidden="true">{index < at ? <Icon name="check" size={12} /> : index + 1}</span>
          {text}
        </li>
      ))}
    </ol>
  );
}
