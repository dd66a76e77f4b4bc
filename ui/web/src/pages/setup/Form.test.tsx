import { expect, it, vi } from "vitest";
import { rendered } from "../../components/rendered";

vi.mock("../../api/rights", () => ({ useMay: () => true, useRights: () => () => true }));
vi.mock("./LoginFields", () => ({ LoginFields: () => null }));
const { objects } = await import("../../api/queries");
const { Form } = await import("./Form");

it.each([
  [[], "on all hosts, also those of later clusters."],
  [["web"], "on all hosts, also those of later clusters."],
  [["db"], "on all hosts of the cluster."],
])("says where the new counter is read, beside the clusters %j", (names, where) => {
  const form = { text: "", name: "", cluster: "web", profile: null, user: "", key: "", passphrase: "", collects: true };
  const { text } = rendered(
    <Form form={form as never} onChange={() => {}} profiles={[]} refused={{}} begin={{} as never} />,
    [[objects("cluster"), names.map((name) => ({ name }))]],
  );
  expect(text).toContain(where);
});
