import type { BuiltInName } from "../paths";
import type { Dashboard } from "../types";
import { cluster } from "./cluster";
import { controlPlane } from "./controlPlane";
import { host } from "./host";
import { jvm } from "./jvm";

/** The dashboards that every control plane has. They are ordinary documents, so a copy can be stored and changed. */
export const BUILT_IN: Record<BuiltInName, Dashboard> = { host, cluster, jvm, "control-plane": controlPlane };
