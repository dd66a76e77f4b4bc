import { useMemo } from "react";
import { useSearchParams } from "react-router";
import { hiddenIn, withHidden } from "../../lib/graphs/legend";

/** For the only graph of a page: keeps in the address which series are hidden. */
export function useHiddenInAddress(labels: readonly string[]) {
  const [params, setParams] = useSearchParams();
  return {
    hidden: useMemo(() => hiddenIn(params, labels), [params, labels]),
    onHide: (hidden: ReadonlySet<string>) => setParams(withHidden(params, labels, hidden), { replace: true }),
  };
}
