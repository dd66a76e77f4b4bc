import { useQuery } from "@tanstack/react-query";
import { objects } from "../../api/queries";
import { scalingPreview } from "../../api/scaling";
import { unitsOf } from "../../lib/fleet/fleet";
import { drivingRule, saturationText } from "../../lib/fleet/scaling";
import { blindText, type Draft, nowText, pastOf, pastRows, pastTitle, sizeText } from "../../lib/scaling/preview";
import { useSettled } from "../hooks/useSettled";
import { NotLoaded, Words } from "../parts";
import "./PolicyPreview.css";

/** What the policy would do, asked when the typing pauses. `current` is never the answer for an earlier policy. */
export function usePreview(policy: Draft | null) {
  const text = JSON.stringify(policy);
  const isSettled = useSettled(text) === text;
  const query = useQuery({
    ...scalingPreview(policy ?? {}),
    enabled: policy !== null && isSettled,
    // Each answer replays a week, so it is asked often only while the first values are awaited.
    refetchInterval: ({ state }) => (state.data?.rules.some((rule) => rule.no_data) ? 5000 : 30_000),
  });
  return { policy, query, current: query.data };
}

/** What saving a policy launches now, and what it would have cost. `otherwise` is shown while there is no policy. */
export function PolicyPreview({ preview, otherwise }: { preview: ReturnType<typeof usePreview>; otherwise?: string }) {
  const { policy, query, current } = preview;
  const units = unitsOf(useQuery(objects("counter")).data ?? []);
  if (!policy) {
    return <p className="quiet">{otherwise}</p>;
  }
  if (!current) {
    return <NotLoaded query={query} lines={4} />;
  }
  const past = pastOf(current);
  return (
    <div className="policy-preview stack">
      <p className="now" role="status">
        {nowText(current, policy, units)}
      </p>
      <p className="quiet">
        <Words text={sizeText(policy, current)} /> {saturationText(policy.rules, current.rules)}{" "}
        {blindText(current, policy)}
      </p>
      {past ? (
        <table>
          <thead>
            <tr>
              <th scope="col">{pastTitle(past)}</th>
              <th scope="col">With this policy</th>
              <th scope="col">Actual</th>
            </tr>
          </thead>
          <tbody>
            {pastRows(past).map(({ title, would, was }) => (
              <tr key={title}>
                <th scope="row">{title}</th>
                <td>{would}</td>
                <td>{was}</td>
              </tr>
            ))}
          </tbody>
        </table>
      ) : (
        drivingRule(policy.rules) && (
          <p className="quiet">There are too few samples to estimate what last week would have cost.</p>
        )
      )}
    </div>
  );
}
