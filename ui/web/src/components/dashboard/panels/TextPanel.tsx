import { gfmTableFromMarkdown } from "mdast-util-gfm-table";
import { gfmTable } from "micromark-extension-gfm-table";
import Markdown, { type Components } from "react-markdown";
import { BASE_PATH } from "../../../lib/plane/basePath";

const COMPONENTS: Components = {
  // The page loads nothing from other hosts, so a picture becomes a link.
  img: ({ src, alt }) => (
    <a href={src} target="_blank" rel="noreferrer">
      {alt || "Picture"}
    </a>
  ),
  a: ({ href = "", children }) => {
    const isOwn = /^\/(?!\/)/.test(href);
    return (
      <a href={isOwn ? BASE_PATH + href : href} rel="noreferrer" target={isOwn ? undefined : "_blank"}>
        {children}
      </a>
    );
  },
};

/** Only the tables of GitHub's Markdown: its bare links would make links of the values of variables. */
function tables(this: { data(): object }) {
  Object.assign(this.data(), { micromarkExtensions: [gfmTable()], fromMarkdownExtensions: [gfmTableFromMarkdown()] });
}

const PLUGINS = [tables];

/** Markdown with tables. HTML in it is shown as text. */
export default function TextPanel({ text }: { text: string }) {
  return (
    <div className="board-scroll board-markdown prose" tabIndex={0}>
      <Markdown components={COMPONENTS} remarkPlugins={PLUGINS}>
        {text}
      </Markdown>
    </div>
  );
}
