/**
 * The share of an idle node when the heavier of two random nodes is picked. The node is paired with every other node
 * equally often. It beats all lighter nodes, and wins half of the ties.
 */
export function heavierOfTwo(weight: number, weights: readonly number[]): number {
  const { length } = weights;
  if (length === 1) return 1;
  const lighter = weights.filter((other) => other < weight).length;
  const asHeavy = weights.filter((other) => other === weight).length - 1;
  return (2 * lighter + asHeavy) / (length * (length - 1));
}

/** The tolerance for random picks: five standard deviations, plus a margin for small samples. */
export function noise(picks: number, share: number): number {
  return 5 * Math.sqrt(picks * share * (1 - share)) + 5;
}
