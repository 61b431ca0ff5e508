// Rates, derived from samples of the broker's counters.

/** Samples further apart than this have a gap between them, as after the tab was hidden. */
export const gapMs = 10_000;

/** rates returns the rate a second at each sample, over the last three intervals. */
export function rates(timesMs: number[], counter: number[]): (number | null)[] {
  return counter.map((value, i) => {
    const now = timesMs[i] ?? 0;
    let from = Math.max(0, i - 3);
    while (now - (timesMs[from] ?? now) > gapMs) from++;
    const elapsed = now - (timesMs[from] ?? now);
    return elapsed > 0 ? (Math.max(0, value - (counter[from] ?? 0)) * 1000) / elapsed : null;
  });
}
