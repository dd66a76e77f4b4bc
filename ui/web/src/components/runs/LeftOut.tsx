import type { Schemas } from "../../api/client";
import { leftOutTexts } from "../../lib/jobs/jobs";
import { Words } from "../parts";

interface Props {
  hosts: Schemas["LeftOutNode"][] | undefined;
  /** How many more there are than `hosts` names. */
  more?: number | null | undefined;
  namesSteps?: boolean;
}

/** The hosts that fit a target and are not run on, with the reasons. */
export function LeftOut({ hosts = [], more, namesSteps }: Props) {
  return leftOutTexts(hosts, more, namesSteps).map((text) => (
    <p key={text} className="small" style={{ color: "var(--pending)" }}>
      <Words text={text} />
    </p>
  ));
}
