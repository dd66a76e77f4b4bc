import { Button } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { Link, useParams } from "react-router";
import { objects } from "../../api/queries";
import { useRights } from "../../api/rights";
import { HistoryButton } from "../../components/HistoryButton";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded, Section } from "../../components/parts";
import { Definition } from "../../components/runs/Definition";
import { LastRuns } from "../../components/runs/LastRuns";
import { needToChange } from "../../lib/plane/rights";
import { choosesHosts } from "../../lib/schedules/form";
import { Figures } from "./Figures";
import { UsedBy } from "./UsedBy";

const CRUMBS = [{ to: "/jobs", text: "Jobs" }];

/** One action: how its runs went, what it does, and what uses it. */
export function ActionPage() {
  const { name = "" } = useParams();
  const query = useQuery(objects("action"));
  const action = query.data?.find((one) => one.name === name);
  return (
    <>
      <Head title={name} crumbs={CRUMBS} actions={action && <Buttons name={name} />} />
      <Loaded query={query}>
        {() =>
          action ? (
            <>
              {action.description && <p>{action.description}</p>}
              <Figures name={name} />
              <LastRuns of="action" name={name} limit={5} />
              <div className="columns">
                <Section title="What it does" more={<span className="tag">{action.type}</span>}>
                  <Definition action={action} />
                </Section>
                <Section title="Used by">
                  <UsedBy name={name} />
                </Section>
              </div>
            </>
          ) : (
            <Empty title="There is no such action. It may have been deleted.">
              <Link to={`/runs?action=${encodeURIComponent(name)}`}>Search for its runs</Link>
            </Empty>
          )
        }
      </Loaded>
    </>
  );
}

function Buttons({ name }: { name: string }) {
  const may = useRights();
  const action = useQuery(objects("action")).data?.find((one) => one.name === name);
  // The form would leave the hosts to a script that can choose them.
  const step = { action: name, ...(choosesHosts(action) && { target: "cluster" }) };
  const encoded = encodeURIComponent(name);
  return (
    <>
      <HistoryButton kind="action" name={name} />
      {may(...needToChange("schedule")) && (
        <Button component={Link} to="/admin/schedules/+new" state={{ start: { name, steps: [step] } }}>
          Schedule
        </Button>
      )}
      <Button component={Link} to={`/admin/actions/${encoded}`}>
        {may(...needToChange("action")) ? "Edit" : "YAML"}
      </Button>
      {may("operator", "somewhere") && (
        <Button
          component={Link}
          to={`/run?action=${encoded}`}
          variant="filled"
          leftSection={<Icon name="run" size={14} />}
        >
          Run
        </Button>
      )}
    </>
  );
}
