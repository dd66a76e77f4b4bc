import { expect, it } from "vitest";
import { advisedValues } from "./commands";

const ADD = "rscaler services add mysql 127.0.0.1:3306 --from db.example.org";
const LOGIN = `${ADD} --user USER --password-secret SECRET`;

it("fills in the form as a reason advises, without its placeholders", () => {
  const server = "127.0.0.1:3306";
  expect(advisedValues(`wants a login: ${LOGIN}`)).toEqual({ server });
  expect(advisedValues(`${ADD} --owner USER`)).toEqual({ server });
  expect(advisedValues(`${ADD} --owner proxy --tls. It says`)).toEqual({ server, owner: "proxy", tls: "tls" });
  expect(advisedValues("is not running")).toBeUndefined();
});
