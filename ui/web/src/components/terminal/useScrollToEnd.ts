import { type UIEvent, useEffect, useRef, useState } from "react";
import { followsAfter, stayAtEnd } from "../../lib/output/follow";

/** Keeps the element `place` scrolled to the end of its `count` lines, until the user scrolls up. */
export function useScrollToEnd(count: number, updatedAt: number) {
  const place = useRef<HTMLDivElement>(null);
  const [follow, setFollow] = useState(true);
  const scrolled = useRef(0);
  // biome-ignore lint/correctness/useExhaustiveDependencies: it scrolls when there is more
  useEffect(() => {
    if (follow && place.current) {
      place.current.scrollTop = place.current.scrollHeight;
    }
  }, [count, follow, updatedAt]);
  // Its height changes with the window.
  useEffect(() => (follow && place.current ? stayAtEnd(place.current) : undefined), [follow]);
  const onScroll = (event: UIEvent<HTMLDivElement>) => {
    setFollow(followsAfter(follow, scrolled.current, event.currentTarget));
    scrolled.current = event.currentTarget.scrollTop;
  };
  return { place, follow, onScroll, resume: () => setFollow(true) };
}
