import { BASE_PATH } from "../../../lib/plane/basePath";
import { CALLBACK } from "../../../lib/plane/callback";

/** What to set up at an identity provider, and what saving it does. */
export function ProviderNotice({ isNew }: { isNew: boolean }) {
  return (
    <div className="card pad stack">
      <p>
        Register this redirect address at the provider. If this page has other addresses, register the same path for
        each of them.
      </p>
      <pre className="block" tabIndex={0}>
        {location.origin + BASE_PATH + CALLBACK}
      </pre>
      {!isNew && (
        <p className="quiet">If you save a change, everybody who has logged in through this provider is logged out.</p>
      )}
    </div>
  );
}
