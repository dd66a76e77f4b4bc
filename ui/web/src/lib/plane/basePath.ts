/** Tests without a browser have no document. */
const named = globalThis.document?.querySelector('meta[name="base-path"]')?.getAttribute("content") ?? "/";

/** The sub-path under which a proxy offers this page and the API, such as `/rscaler`; empty if there is none. */
export const BASE_PATH = named.slice(0, -1);

/** The address at which this browser has opened the page, for the setting `public_url`. */
export function pageAddress(): string {
  return location.origin + BASE_PATH;
}

/** The path and the query of the present page, as the router and other peers know it. */
export function currentPage(): string {
  return (location.pathname.slice(BASE_PATH.length) || "/") + location.search;
}
