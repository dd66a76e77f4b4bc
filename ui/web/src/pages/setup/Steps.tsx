import { Icon } from "../../components/Icon";
import "./setup.css";

const STEPS = {
  hosts: ["Add hosts", "Trust their keys", "Watch them"],
  jvm: ["Test the JVM", "Add it", "Watch it"],
};

/** The way from nothing to graphs. `at` counts the steps that are done. */
export function Steps({ of = "hosts", at }: { of?: keyof typeof STEPS; at: number }) {
  return (
    <ol className="setup-steps" aria-label="Steps">
      {STEPS[of].map((text, index) => (
        <li key={text} aria-current={index === at ? "step" : undefined} className={index < at ? "done" : undefined}>
          <span aria-hidden="true">{index < at ? <Icon name="check" size={12} /> : index + 1}</span>
          {text}
        </li>
      ))}
    </ol>
  );
}
