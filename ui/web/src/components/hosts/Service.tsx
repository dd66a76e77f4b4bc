import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { inPageWords } from "../../lib/plane/commands";
import { Badge, When, Words } from "../parts";

type Absences = readonly Schemas["Absence"][] | undefined;

/** A badge for each reason why a host is out of service. */
export function AbsenceBadges({ absences = [] }: { absences: Absences }) {
  return absences.map(({ reason, detail }) => (
    <span
      key={detail}
      title={`Out of service: ${inPageWords(detail)}`}
      style={{ display: "inline-flex", marginRight: 4 }}
    >
      <Badge state={reason} />
    </span>
  ));
}

/** The same reasons in words. */
export function AbsenceLines({ absences = [] }: { absences: Absences }) {
  return absences.map(({ reason, detail, until }) => (
    <div key={detail}>
      <Badge state={reason} /> {reason === "cordoned" ? detail : <Words text={detail} />}{" "}
      {until && (
        <span className="quiet">
          until <When at={until} as="moment" />
        </span>
      )}
    </div>
  ));
}

/** What a host has of each release. */
export function HostReleases({ releases = [] }: { releases: readonly Schemas["HostRelease"][] | undefined }) {
  return releases.map(({ job, run, values, whole, current, unconfirmed }) => (
    <div key={job}>
      <Link to={`/runs/${run}`} title={`Run ${run}`}>
        {job} {values ? <code>{values}</code> : `of run ${run}`}
      </Link>{" "}
      {unconfirmed ? (
        <span title={unconfirmed}>
          <Badge state="warning" text="unconfirmed" />
        </span>
      ) : (
        !(whole && current) && <Badge state="warning" text={whole ? "not current" : "in part"} />
      )}
    </div>
  ));
}
