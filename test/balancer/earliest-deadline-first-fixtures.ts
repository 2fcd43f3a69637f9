export const equalNodes = (count: number, weight: number): [string, number][] =>
  Array.from({ length: count }, (_, i) => [`n${i}`, weight]);

/** Options whose `random` starts the schedule as if `picks` picks had already been made. */
export const startingAt = (picks: number, nodes: number) => ({ random: () => (picks + 0.5) / (65_536 * nodes) });
