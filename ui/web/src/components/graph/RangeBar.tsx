import { ActionIcon, Select, Tooltip } from "@mantine/core";
import { useIsFetching } from "@tanstack/react-query";
import { client } from "../../api/queries";
import { isRelative, pan, type Range } from "../../lib/graphs/range";
import { Icon } from "../Icon";
import { RangePicker } from "../RangePicker";
import { paramsOf } from "./view";

const REFRESHES = ["off", "2s", "5s", "10s", "30s", "1m", "5m"];

export function RangeBar({
  range,
  refresh,
  change,
}: {
  range: Range;
  refresh: string;
  change: (changes: Record<string, string | null>) => void;
}) {
  const now = Date.now();
  const fetching = useIsFetching({ queryKey: ["samples"] }) > 0;
  const set = (next: Range) => change(paramsOf(next));
  return (
    <div className="row tight">
      <Tooltip label="Earlier">
        <ActionIcon aria-label="Earlier" onClick={() => set(pan(range, -0.5, now))}>
          <Icon name="left" />
        </ActionIcon>
      </Tooltip>
      <RangePicker range={range} onChange={(next) => next && set(next)} />
      <Tooltip label="Later">
        <ActionIcon aria-label="Later" disabled={isRelative(range)} onClick={() => set(pan(range, 0.5, now))}>
          <Icon name="right" />
        </ActionIcon>
      </Tooltip>
      <Select
        size="xs"
        w={104}
        aria-label="Refresh"
        data={REFRESHES.map((one) => ({ value: one, label: one === "off" ? "No refresh" : `Every ${one}` }))}
        value={isRelative(range) ? refresh : "off"}
        disabled={!isRelative(range)}
        onChange={(value) => change({ refresh: value })}
      />
      <Tooltip label="Read again">
        <ActionIcon
          aria-label="Read again"
          loading={fetching}
          loaderProps={{ size: 14 }}
          onClick={() => void client.invalidateQueries({ queryKey: ["samples"] })}
        >
          <Icon name="retry" />
        </ActionIcon>
      </Tooltip>
    </div>
  );
}
