import { Button } from "@mantine/core";
import { Link, useLocation } from "react-router";
import { type Document, KINDS, type Kind } from "../../api/kinds";
import { useRights } from "../../api/rights";
import { nextSteps } from "../../lib/navigation/nextSteps";
import { needToChange } from "../../lib/plane/rights";

/** Leads on from an object that was just created. */
export function NextSteps({ kind, object }: { kind: Kind; object: Document }) {
  const may = useRights();
  const isNew = Boolean(useLocation().state?.isNew);
  if (!isNew) {
    return null;
  }
  const steps = nextSteps(kind, object).filter(({ creates }) => !creates || may(...needToChange(creates)));
  return (
    <nav className="card pad row" aria-label="Next steps" style={{ maxWidth: 720 }}>
      <span className="dot tone-ok" />
      <span style={{ marginRight: "auto" }}>The {KINDS[kind].one} is created.</span>
      {steps.map(({ text, to, start }, at) => (
        <Button key={text} component={Link} to={to} state={{ start }} variant={at === 0 ? "filled" : "default"}>
          {text}
        </Button>
      ))}
    </nav>
  );
}
