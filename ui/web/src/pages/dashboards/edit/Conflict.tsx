import { Button } from "@mantine/core";
import type { Stored } from "../../../api/dashboards";
import { copyOf } from "../../../lib/dashboards/edit";
import { dashboardPath } from "../../../lib/dashboards/paths";
import { BASE_PATH } from "../../../lib/plane/basePath";
import type { Draft } from "./useDraft";
import type { Wish } from "./useSave";

interface Props {
  stored: Stored;
  isDeleted: boolean;
  draft: Draft;
  onSave: (wish: Wish) => void;
  onDiscard: () => void;
}

/** Two versions are not merged: panels have no names, so it is not known which of them belong together. */
export function Conflict({ stored, isDeleted, draft: { value, isBroken }, onSave, onDiscard }: Props) {
  if (isDeleted) {
    return (
      <div className="problem row" role="alert">
        <strong>Somebody has deleted this dashboard since you opened it.</strong>
        <Button disabled={isBroken} onClick={() => onSave({ value })}>
          Create it again
        </Button>
      </div>
    );
  }
  return (
    <div className="problem stack" role="alert">
      <p>
        <strong>Somebody else has saved this dashboard since you opened it.</strong> Your changes are still here.{" "}
        <a className="link" href={BASE_PATH + dashboardPath(stored.name)} target="_blank" rel="noreferrer">
          See theirs in a new tab
        </a>
      </p>
      <div className="row">
        <Button disabled={isBroken} onClick={() => onSave({ value: copyOf(value) })}>
          Save yours as a copy
        </Button>
        <Button disabled={isBroken} onClick={() => onSave({ value, over: stored.version })}>
          Overwrite theirs
        </Button>
        <Button onClick={onDiscard}>Discard yours</Button>
      </div>
    </div>
  );
}
