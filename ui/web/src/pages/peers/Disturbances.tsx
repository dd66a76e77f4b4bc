import { useQuery } from "@tanstack/react-query";
import { useHasOnlyJobs } from "../../api/rights";
import { steadiness } from "../../api/steadiness";
import { Badge, Section, When, Words } from "../../components/parts";
import { Table } from "../../components/Table";

/** Unplanned elections, expired leases and lost sessions of the last hour, with their likely causes. */
export function Disturbances() {
  const found = useQuery({ ...steadiness, enabled: !useHasOnlyJobs() }).data;
  if (!found) {
    return null;
  }
  return (
    <Section title="Steadiness">
      <p style={{ marginBottom: 12 }}>
        <Badge state={found.unsteady ? "unsteady" : "ok"} text={found.unsteady ? "unsteady" : "steady"} />{" "}
        {found.message}
        {found.last && (
          <span className="quiet">
            , last <When at={found.last} />
          </span>
        )}
      </p>
      {found.causes.length > 0 && (
        <Table
          label="Likely causes"
          items={found.causes}
          id={({ cause }) => cause}
          columns={[
            { title: "Likely cause", cell: ({ message }) => message },
            { title: "Explains", cell: ({ explains }) => explains, number: true },
            { title: "What to do", cell: ({ advice }) => <Words text={advice} /> },
          ]}
        />
      )}
    </Section>
  );
}
