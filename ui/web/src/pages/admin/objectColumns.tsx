import { Link } from "react-router";
import { type Document, KINDS, type Kind } from "../../api/kinds";
import { When } from "../../components/parts";
import type { Column } from "../../components/Table";
import { machinesText } from "../../lib/fleet/scaling";
import { bytesText } from "../../lib/graphs/value";
import { scalingPath } from "../../lib/navigation/paths";
import { Roles } from "./kinds/Roles";

const SHOWN_MAX = 80;

function beginningOf(text: unknown) {
  return typeof text === "string" ? (
    <code className="small">{text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text}</code>
  ) : null;
}

const SCRIPT: Column<Document> = {
  title: "Script",
  cell: ({ script, tasks }) => {
    // Of a Fabric script, the tasks say more than its first lines.
    const text = Array.isArray(tasks) ? `fab ${tasks.join(" ")}` : script;
    return beginningOf(text);
  },
};

const ROLES: Column<Document> = { title: "Roles", cell: (one) => <Roles object={one} /> };

const GROUPS: Column<Document> = { title: "Groups", cell: ({ groups }) => [groups ?? []].flat().join(", ") };

/** The columns of the list of a kind, in addition to those that all kinds have. */
const OWN: Partial<Record<Kind, Column<Document>[]>> = {
  counter: [
    { title: "Type", cell: (one) => String(one["type"]) },
    { title: "Every", cell: (one) => String(one["interval"] ?? "10s") },
    {
      title: "On",
      cell: (one) =>
        one["type"] === "peers" ? "the peers" : (one["clusters"] as string[]).join(", ").replace("*", "all clusters"),
    },
    {
      title: "Reads",
      cell: ({ script, query, url }) => {
        const text = script ?? query ?? url;
        return beginningOf(text);
      },
    },
  ],
  action: [{ title: "Type", cell: (one) => String(one["type"]) }, SCRIPT],
  "scaling-policy": [
    { title: "Cluster", cell: ({ cluster }) => <Link to={scalingPath(String(cluster))}>{String(cluster)}</Link> },
    { title: "Hosts", cell: (one) => `${one["min"]} to ${one["max"]}` },
    { title: "Dry run", cell: (one) => (one["dry_run"] ? "yes" : "no") },
  ],
  "ec2-profile": [
    { title: "Region", cell: (one) => String(one["region"]) },
    { title: "Instance type", cell: (one) => [one["instance_type"] ?? []].flat().join(", ") },
  ],
  "machine-profile": [{ title: "Machines", cell: (one) => machinesText(one as { pool?: string[] }) }],
  "ssh-profile": [
    { title: "User", cell: (one) => String(one["user"]) },
    {
      title: "Host keys",
      cell: (one) => (typeof one["host_key"] === "object" ? "pinned" : String(one["host_key"] ?? "strict")),
    },
  ],
  "jvm-profile": [
    {
      title: "Where",
      cell: (one) => <span className="mono">{String(one["url"] ?? `port ${one["port"] ?? ""}`)}</span>,
    },
  ],
  "remote-store": [
    { title: "URL", cell: (one) => <span className="mono">{String(one["url"])}</span> },
    { title: "Counters", cell: (one) => (one["counters"] as string[]).join(", ") },
  ],
  "backup-plan": [
    { title: "When", cell: (one) => <span className="mono">{String(one["cron"] ?? `every ${one["every"]}`)}</span> },
    { title: "Keeps", number: true, cell: (one) => String(one["keep"]) },
    {
      title: "Where",
      cell: (one) =>
        one["bucket"] ? `s3://${one["bucket"]}/${one["prefix"] ?? ""}` : String(one["directory"] ?? "data directory"),
    },
  ],
  file: [{ title: "Size", number: true, cell: (one) => bytesText(Number(one["bytes"] ?? 0)) }],
  user: [ROLES, GROUPS],
  group: [ROLES],
  "identity-provider": [
    { title: "Issuer", cell: (one) => <span className="mono">{String(one["issuer"])}</span> },
    {
      title: "Groups",
      cell: (one) =>
        Object.entries(one["groups"] as Record<string, string>).map(([theirs, ours]) => (
          <div key={theirs}>
            {theirs} <span className="quiet">becomes</span> {ours}
          </div>
        )),
    },
  ],
  token: [
    ROLES,
    GROUPS,
    { title: "Expires", cell: (one) => (one["expires"] ? <When at={one["expires"] as string} /> : "never") },
  ],
};

export function objectColumns(kind: Kind): Column<Document>[] {
  return [
    {
      title: "Name",
      sort: ({ name }) => name,
      cell: ({ name, description }) => (
        <>
          <Link to={`/admin/${KINDS[kind].path}/${encodeURIComponent(name)}`}>{name}</Link>
          <div className="desc">{description}</div>
        </>
      ),
    },
    ...(OWN[kind] ?? []),
    { title: "Labels", minor: true, cell: labelTags },
    {
      title: "Changed",
      minor: true,
      tight: true,
      sort: ({ updated }) => updated,
      cell: ({ updated }) => <When at={updated} />,
    },
  ];
}

/** Labels without those that rscaler itself writes. */
function labelTags({ labels }: Document) {
  return Object.entries(labels ?? {})
    .filter(([key]) => !key.startsWith("rscaler/"))
    .map(([key, value]) => (
      <span key={key} className="tag">
        {key}={value}
      </span>
    ));
}
