import { type ComponentProps, lazy, Suspense } from "react";
import { Wait } from "../parts";

const Embedded = lazy(() => import("./Embedded"));

/** A built-in dashboard within the page of a host, a cluster or a JVM. That page draws the time range. */
export function BuiltIn(props: ComponentProps<typeof Embedded>) {
  return (
    <Suspense fallback={<Wait lines={1} chart />}>
      <Embedded {...props} />
    </Suspense>
  );
}
