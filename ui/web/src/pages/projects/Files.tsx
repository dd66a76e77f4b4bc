import { Button, Modal, TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { api, must, type Schemas } from "../../api/client";
import { contentUrl, projectFiles } from "../../api/projects";
import { Loaded } from "../../components/parts";
import { Table } from "../../components/Table";
import { bytesText, plural } from "../../lib/graphs/value";

/** More rows would make the page slow. The search finds the others. */
const SHOWN_MAX = 500;
const TEXT_BYTES_MAX = 1 << 20;

interface Version {
  name: string;
  version: number;
}

/** The files of one version. */
export function Files({ name, version }: Version) {
  const query = useQuery(projectFiles(name, version));
  const [search, setSearch] = useState("");
  const [open, setOpen] = useState<Schemas["ProjectFile"] | null>(null);
  const found = (query.data?.files ?? []).filter(({ path }) => path.toLowerCase().includes(search.toLowerCase()));
  return (
    <Loaded query={query}>
      {() => (
        <div className="stack">
          <div className="row">
            <TextInput
              aria-label="Search paths"
              placeholder="Search paths"
              value={search}
              onChange={(event) => setSearch(event.target.value)}
            />
            <span className="quiet">
              {plural(found.length, "file")} in version {version}
              {found.length > SHOWN_MAX && `; the first ${SHOWN_MAX} are shown`}
            </span>
          </div>
          <Table
            label="Files"
            items={found.slice(0, SHOWN_MAX)}
            id={({ path }) => path}
            columns={[
              { title: "Path", cell: ({ path, link }) => <code>{link ? `${path} → ${link}` : path}</code> },
              { title: "Permissions", tight: true, cell: ({ mode }) => mode },
              { title: "Size", number: true, tight: true, cell: ({ bytes }) => bytesText(bytes) },
              {
                title: "Content",
                tight: true,
                cell: (file) =>
                  !file.link && (
                    <Button size="compact-xs" aria-label={`Show ${file.path}`} onClick={() => setOpen(file)}>
                      Show
                    </Button>
                  ),
              },
            ]}
          />
          <Modal
            opened={open !== null}
            onClose={() => setOpen(null)}
            title={open?.path}
            size="xl"
            closeButtonProps={{ "aria-label": "Close" }}
          >
            {open && <Text name={name} version={version} file={open} />}
          </Modal>
        </div>
      )}
    </Loaded>
  );
}

function Text({ name, version, file: { path, bytes } }: Version & { file: Schemas["ProjectFile"] }) {
  const params = { path: { name }, query: { version, path } };
  const query = useQuery({
    queryKey: ["project", "one", name, "content", version, path],
    queryFn: async () => {
      const read = () => must(api.GET("/api/v1/projects/{name}/content", { params, parseAs: "text" }));
      const text = bytes === 0 ? "" : bytes > TEXT_BYTES_MAX ? null : await read();
      return { text: text?.includes("\0") ? null : text };
    },
  });
  return (
    <Loaded query={query}>
      {({ text }) =>
        text === null ? (
          <a className="link" href={contentUrl(name, version, path)} download={path.replace(/^.*\//, "")}>
            This file is not text, or too long to show. Download it
          </a>
        ) : (
          <pre className="block" tabIndex={0}>
            {text}
          </pre>
        )
      }
    </Loaded>
  );
}
