import { renderToStaticMarkup } from "react-dom/server";
import { expect, it } from "vitest";
import TextPanel from "./TextPanel";

it("draws a table, but makes no link of a bare address", () => {
  const html = renderToStaticMarkup(<TextPanel text={"| Team | Page |\n| --- | --- |\n| ops | www.example.org |"} />);
  expect(html).toContain("<td>ops</td><td>www.example.org</td>");
});
