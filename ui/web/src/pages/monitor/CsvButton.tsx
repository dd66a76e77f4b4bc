import { Button } from "@mantine/core";
import { Icon } from "../../components/Icon";
import { download } from "../../components/parts";
import { type Aligned, csv } from "../../lib/graphs/series";

/** Saves the points of a graph. The `table` may be large, so it is made only then. */
export function CsvButton({
  name,
  table,
  disabled,
}: {
  name: string;
  table: () => { labels: string[]; aligned: Aligned };
  disabled: boolean;
}) {
  const save = () => {
    const { labels, aligned } = table();
    const rows = aligned.times.map((time, index) => [
      new Date(time * 1000).toISOString(),
      ...aligned.values.map((row) => row[index]),
    ]);
    download(`${name}.csv`, csv(["time", ...labels], rows), "text/csv");
  };
  return (
    <Button flex="none" leftSection={<Icon name="download" size={14} />} disabled={disabled} onClick={save}>
      CSV
    </Button>
  );
}
