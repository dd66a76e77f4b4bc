import { beforeEach, expect, it, vi } from "vitest";

const send = vi.fn();
vi.mock("../../api/client", async (original) => ({ ...(await original<object>()), send }));
const { ApiError } = await import("../../api/client");
const { client, objects } = await import("../../api/queries");
const { sizeNotes, sizeQuestion } = await import("./sizeQuestion");

const POLICY = { kind: "scaling-policy", name: "web", cluster: "web", min: 4, max: 9, deploy: "add" };
const PREVIEW = { actual: 1, desired: 4, reason: "", rules: [] };
const CHANGE = { kind: "scaling-policy", name: "web", effect: "updated", version: 2 };
const refusal = (status: number, pointer = "") =>
  new ApiError({ status, code: "invalid", detail: "no", errors: [{ pointer, detail: "no" }] });

beforeEach(() => {
  send.mockReset().mockResolvedValue(PREVIEW);
  client.setQueryData(objects("counter").queryKey, []);
  client.setQueryData(objects("action").queryKey, [{ name: "add", ec2_profile: "small" }] as never);
  client.setQueryData(objects("ec2-profile").queryKey, [{ name: "small", instance_type: ["t3.small"] }] as never);
});

it("asks before machines are launched, even if last week cannot be replayed", async () => {
  send.mockRejectedValueOnce(refusal(422, "/since"));
  const question = await sizeQuestion(POLICY);
  expect(question?.verb).toBe("Save and launch 3 hosts");
  expect(question?.text).toContain("Each new host is an EC2 instance of type t3.small.");
});

it("says what the policies among several documents launch", async () => {
  expect((await sizeNotes([CHANGE], [POLICY])).join(" ")).toContain("web goes from 1 to 4 hosts");
  expect(await sizeNotes([{ ...CHANGE, effect: "unchanged" }], [POLICY])).toEqual([]);
});

it("warns of a policy without a preview, as for a new cluster or an undo", async () => {
  send.mockRejectedValue(refusal(404));
  const warning = [expect.stringContaining("may launch or remove machines at once")];
  expect(await sizeNotes([CHANGE], [POLICY])).toEqual(warning);
  expect(await sizeNotes([CHANGE], [])).toEqual(warning);
});
