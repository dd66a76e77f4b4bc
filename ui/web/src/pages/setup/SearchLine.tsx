import type { ReactNode } from "react";
import { Words } from "../../components/parts";

interface Props {
  search: { node: { name: string }; isFetching: boolean; error: Error | null };
  /** What was found. */
  children: ReactNode;
}

/** The search of one host, as an item of a list. */
export function SearchLine({ search: { node, isFetching, error }, children }: Props) {
  return (
    <li>
      <strong>{node.name}</strong>{" "}
      {isFetching ? (
        <span className="quiet">looking…</span>
      ) : error ? (
        <Words text={`could not be searched: ${error.message}`} />
      ) : (
        children
      )}
    </li>
  );
}
