import { TextInput } from "@mantine/core";
import { useQuery } from "@tanstack/react-query";
import { useQueryString, useTypedSearch } from "../../components/hooks/useQueryString";
import { Empty, Loaded, Trouble, Wait } from "../../components/parts";
import { isPattern, searched } from "../../lib/fleet/mbeanTree";
import { countText, plural } from "../../lib/graphs/value";
import { MbeanPanel } from "./MbeanPanel";
import { MbeanTree } from "./MbeanTree";
import { found, type Place, treeOf } from "./useMbeans";

/** The tree of MBeans, and beside it the one that is chosen. */
export function Browser({ place }: { place: Place }) {
  const { params, change } = useQueryString();
  const { search, typed, setTyped } = useTypedSearch();
  const chosen = params.get("mbean");
  const tree = useQuery(treeOf(place));
  // The JVM searches if the page cannot: by patterns, and in MBeans that the page has not read.
  const beyond = useQuery({
    ...found(place, search),
    enabled: search.trim() !== "" && (isPattern(search) || tree.data?.isWhole === false),
  });
  const linkTo = (name: string) => {
    const next = new URLSearchParams(params);
    next.set("mbean", name);
    return `?${next}`;
  };
  return (
    <div className={chosen ? "jmx chosen" : "jmx"}>
      <nav className="card" aria-label="MBeans of the JVM">
        <div className="find">
          <TextInput
            size="xs"
            aria-label="Search MBeans"
            placeholder="Search, or a pattern: java.lang:*"
            value={typed}
            onChange={(event) => setTyped(event.currentTarget.value)}
          />
        </div>
        <Trouble error={beyond.error} />
        <Loaded query={tree} lines={9}>
          {({ domains, matched }) => {
            const shown = searched(domains, search, beyond.data?.mbeans ?? []);
            const count = shown.reduce((sum, domain) => sum + domain.count, 0);
            return (
              <>
                {shown.length > 0 ? (
                  <MbeanTree domains={shown} place={place} way={{ chosen, linkTo }} isOpen={search !== ""} />
                ) : beyond.isFetching && !beyond.data ? (
                  <Wait lines={3} />
                ) : (
                  <p className="quiet pad">No MBean, attribute or operation matches.</p>
                )}
                <p className="quiet small count">
                  {search && `${plural(count, "MBean")}${beyond.data?.isCut ? ", and more" : ""} of `}
                  {search ? countText(matched) : plural(matched, "MBean")}
                </p>
              </>
            );
          }}
        </Loaded>
      </nav>
      <div className="what">
        {chosen && <MbeanPanel key={chosen} place={place} name={chosen} onClose={() => change({ mbean: null })} />}
        {!chosen && !tree.isError && (
          <Empty title="Pick an MBean.">
            Its attributes are read every few seconds while you look at them. Numbers become counters with one click.
          </Empty>
        )}
      </div>
    </div>
  );
}
