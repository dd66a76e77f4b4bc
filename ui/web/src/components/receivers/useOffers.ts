import { useQuery } from "@tanstack/react-query";
import { useState } from "react";
import { send } from "../../api/client";
import { client, settings } from "../../api/queries";
import { sayProblem } from "../../app/toast";
import { pageAddress } from "../../lib/plane/basePath";
import { offersFor, patchOf } from "../../lib/receivers/offers";

/** The missing settings that the form of a new receiver sets too, unless the person declines. */
export function useOffers() {
  const present = useQuery(settings).data;
  const [declined, setDeclined] = useState<string[]>([]);
  const offers = present ? offersFor(present, pageAddress()) : [];
  const shown = offers.map((offer) => ({
    ...offer,
    isChosen: !declined.includes(offer.key),
    choose: (isOn: boolean) =>
      setDeclined(isOn ? declined.filter((key) => key !== offer.key) : [...declined, offer.key]),
  }));
  const store = async (receiver: string) => {
    const chosen = shown.filter(({ isChosen }) => isChosen).map(({ key }) => key);
    const newest = await client.fetchQuery({ ...settings, staleTime: 0 });
    const patch = patchOf(newest, chosen, { receiver, address: pageAddress() });
    if (Object.keys(patch).length > 0) {
      await send("PATCH", "/api/v1/settings", patch, { "if-match": `"${newest.version}"` });
      await client.invalidateQueries(settings);
    }
  };
  // The receiver is stored by then, so a failure here must not fail its form.
  return { shown, accept: (receiver: string) => store(receiver).catch(sayProblem) };
}
