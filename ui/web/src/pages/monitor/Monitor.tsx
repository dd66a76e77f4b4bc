import { useQuery } from "@tanstack/react-query";
import { useSearchParams } from "react-router";
import { objects } from "../../api/queries";
import { Head, Trouble, Wait } from "../../components/parts";
import { isPlain } from "../../lib/fleet/fleet";
import { Counters } from "./Counters";
import { Queries } from "./Queries";

/** Explore, by query or by counter. If the address asks for neither, it begins with a query if there are metrics with labels. */
export function Monitor() {
  const [params] = useSearchParams();
  const { data: counters, error, refetch } = useQuery(objects("counter"));
  if (!counters) {
    return (
      <>
        <Head title="Explore" />
        {error ? <Trouble error={error} again={() => void refetch()} /> : <Wait lines={1} chart />}
      </>
    );
  }
  const isOfPlace = ["cluster", "node", "jvm", "counter", "filter"].some((key) => params.has(key));
  const usual = params.has("q") || (!isOfPlace && !counters.every(isPlain)) ? "query" : "counters";
  return (params.get("tab") ?? usual) === "query" ? <Queries /> : <Counters counters={counters} />;
}
