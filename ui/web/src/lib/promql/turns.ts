/** Runs at most `max` pieces of work at once, in the order in which they came. Aborted work is not begun. */
export function takingTurns(max: number) {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async <T>(work: () => Promise<T>, signal?: AbortSignal): Promise<T> => {
    if (running < max) {
      running += 1;
    } else {
      await new Promise<void>((resume) => waiting.push(resume));
    }
    try {
      signal?.throwIfAborted();
      return await work();
    } finally {
      const next = waiting.shift();
      if (next) {
        next();
      } else {
        running -= 1;
      }
    }
  };
}
