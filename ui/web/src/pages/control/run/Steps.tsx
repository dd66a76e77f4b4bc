import { Fragment } from "react";
import { Link } from "react-router";
import { Badge } from "../../../components/parts";
import { Table } from "../../../components/Table";
import { actionPath } from "../../../lib/runs/actions";
import { doneText, stepPlace } from "../../../lib/runs/runs";
import type { Run } from "../Runs";
import { Details } from "./Details";

const NAMED_MAX = 3;

/** The first steps of a run: commands, and actions with links to them. */
export function StepNames({ steps }: { steps: Run["steps"] }) {
  return (
    <span>
      {steps.slice(0, NAMED_MAX).map((step, at) => (
        // biome-ignore lint/suspicious/noArrayIndexKey: steps are known by their place
        <Fragment key={at}>
          {at > 0 && ", "}
          {step.action ? (
            <Link className="link" to={actionPath(step.action)}>
              {step.action}
            </Link>
          ) : (
            doneText(step)
          )}
        </Fragment>
      ))}
      {steps.length > NAMED_MAX && ` and ${steps.length - NAMED_MAX} more`}
    </span>
  );
}

/** All steps of a run, with how far each has come. */
export function Steps({ run }: { run: Run }) {
  return (
    <Table
      label="Steps"
      items={run.steps.map((step, index) => ({ step, index }))}
      id={({ index }) => index}
      columns={[
        {
          title: "Step",
          cell: ({ step, index }) => (
            <>
              <span className="quiet num">{index + 1}. </span>
              <StepNames steps={[step]} />
              <Details step={step} />
            </>
          ),
        },
        { title: "State", tight: true, cell: ({ step }) => <Badge state={step.state} bare /> },
        { title: "On", cell: ({ step }) => stepPlace(step, run) },
        { title: "Tasks", number: true, cell: ({ step }) => `${step.ended}/${step.tasks.length}` },
        { title: "Failed or lost", number: true, cell: ({ step }) => step.failed || "" },
        { title: "Not begun", number: true, cell: ({ step }) => step.not_begun || "" },
        { title: "On failure", cell: ({ step }) => <span className="quiet">{step.on_failure}</span> },
      ]}
    />
  );
}
