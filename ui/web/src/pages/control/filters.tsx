import { type Choices, Pick } from "../../components/Pick";
import { title } from "../../lib/forms/fieldNames";

/** A choice for each filter of a list, in the order of `choices`. */
export function Filters({
  filter,
  set,
  choices,
}: {
  filter: Record<string, string | undefined>;
  set: (name: string, value: string | null) => void;
  choices: Record<string, Choices>;
}) {
  return (
    <div className="bar">
      {Object.entries(choices).map(([name, data]) => (
        <Pick
          key={name}
          label={name === "node" ? "Host" : title(name)}
          data={data}
          value={filter[name]}
          onPick={(value) => set(name, value)}
        />
      ))}
    </div>
  );
}
