import { useMemo } from "react";
import { Link } from "react-router";
import { useMay } from "../../api/rights";
import { BUILT_IN } from "../../lib/dashboards/builtIn";
import { copyOf } from "../../lib/dashboards/edit";
import { type BuiltInName, NEW_DASHBOARD, parameterOf } from "../../lib/dashboards/paths";
import { resolveVariables } from "../../lib/dashboards/variables";
import { searchOf } from "../../lib/graphs/range";
import { useView } from "../graph/view";
import { Collected, type Subject, useClusterOf } from "./Collected";
import { type Arrange, Rows } from "./Rows";
import type { View } from "./useBoard";

interface Props {
  name: BuiltInName;
  values?: Subject;
  /** For a page whose time range begins as another than the last hour. */
  view?: View;
  /** The title of a folded row that is shown open. */
  openRow?: string | undefined;
  arrange?: Arrange;
}

export default function Embedded({ name, values = {}, view: given, openRow, arrange }: Props) {
  const usual = useView();
  const view = given ?? usual;
  const dashboard = useMemo(() => {
    const { rows = [], ...rest } = BUILT_IN[name];
    return {
      ...rest,
      rows: rows.map((row) => (openRow && row.title === openRow ? { ...row, collapsed: false } : row)),
    };
  }, [name, openRow]);
  const mayCreate = useMay("admin", "somewhere");
  const cluster = useClusterOf(values);
  const known = Object.entries({ ...values, cluster }).flatMap(([key, value]) =>
    value ? [[parameterOf(key), value]] : [],
  );
  const search = String(new URLSearchParams(known));
  const variables = useMemo(() => {
    const params = new URLSearchParams(search);
    // Nothing can be chosen here, so the options are not read.
    return resolveVariables(
      dashboard.variables ?? [],
      (key) => params.getAll(parameterOf(key)),
      () => [],
    );
  }, [dashboard, search]);
  return (
    <Collected key={search} name={name} subject={values} range={view.range}>
      <div className="board">
        <Rows dashboard={dashboard} board={{ view, variables, cluster }} arrange={arrange} />
        {mayCreate && (
          <Link
            className="link small push"
            to={`${NEW_DASHBOARD}?${[search, searchOf(view.range)].filter(Boolean).join("&")}`}
            state={{ start: copyOf(BUILT_IN[name]) }}
          >
            Copy to a new dashboard
          </Link>
        )}
      </div>
    </Collected>
  );
}
