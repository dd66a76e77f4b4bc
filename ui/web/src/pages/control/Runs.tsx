import { Button } from "@mantine/core";
import { useInfiniteQuery } from "@tanstack/react-query";
import { useEffect } from "react";
import { Link } from "react-router";
import type { Schemas } from "../../api/client";
import { pages } from "../../api/queries";
import { useMay } from "../../api/rights";
import { usePrefs } from "../../app/prefs";
import { useFilter } from "../../components/hooks/useQueryString";
import { Icon } from "../../components/Icon";
import { Empty, Head, Loaded, Wait } from "../../components/parts";
import { MessageTable } from "../../components/receivers/Messages";
import { RunTable } from "../../components/runs/RunTable";
import { ShowMore } from "../../components/ShowMore";
import { personOf } from "../../lib/plane/rights";
import { filterOf, isPlain, MESSAGES, PARTS, type Search } from "../../lib/runs/search";
import { RunSearch } from "./RunSearch";

export type Run = Schemas["Run"];

/** The API searches only a part of the runs for each page. Pages are read until there are this many runs, or this many pages. */
const ENOUGH = 20;

/** The runs that fit a search. */
function useRuns(search: Search) {
  const query = useInfiniteQuery({
    ...pages<Run>("run", filterOf(search, usePrefs().zone)),
    select: (data) => ({ items: data.pages.flatMap(({ items }) => items), read: data.pages.length }),
  });
  const { items = [], read = 0 } = query.data ?? {};
  const { hasNextPage, isError, isFetching, fetchNextPage } = query;
  const isSearching = hasNextPage && !isError && items.length < ENOUGH && read < ENOUGH;
  useEffect(() => {
    if (isSearching && !isFetching && read > 0) {
      void fetchNextPage();
    }
  }, [isSearching, isFetching, read, fetchNextPage]);
  return { query, items, isSearching };
}

export function Runs() {
  const { filter } = useFilter(PARTS);
  const { query, items, isSearching } = useRuns(filter);
  const people = new Set(items.flatMap(({ cause }) => (cause.actor ? personOf(cause.actor) : [])));
  const nothing = isPlain(filter) ? "No person, trigger or schedule has run anything yet." : "No run matches.";
  const mayRun = useMay("operator", "somewhere");
  const areMessages = filter["cause"] === MESSAGES;
  const newRun = (
    <Button component={Link} to="/run" variant="filled" leftSection={<Icon name="run" size={14} />}>
      Run a command
    </Button>
  );
  return (
    <>
      {areMessages ? (
        <Head title="Messages" crumbs={[{ to: "/notifications", text: "Receivers" }]} />
      ) : (
        <Head title="Runs" actions={mayRun && newRun} />
      )}
      <div className="stack">
        <RunSearch people={[...people].sort()} />
        {isPlain(filter) && (
          <p className="quiet small prose">
            This list leaves out <Link to="?cause=scaling">scaling</Link>. <Link to="?cause=all">Show all runs</Link>
          </p>
        )}
      </div>
      <Loaded query={query} lines={8}>
        {() => (
          <>
            {items.length > 0 &&
              (areMessages ? <MessageTable items={items} /> : <RunTable label="Runs" items={items} />)}
            {items.length === 0 && !isSearching && (
              <Empty title={query.hasNextPage ? "None of the newest runs matches." : nothing}>
                {filter["search"] && "The output of runs is not searched here, but on the page of each run."}
              </Empty>
            )}
            {isSearching ? <Wait /> : <ShowMore list={query} />}
          </>
        )}
      </Loaded>
    </>
  );
}
