/** The tolerance for random picks: five standard deviations, plus a margin for small samples. */
export function noise(picks: number, share: number): number {
  return 5 * Math.sqrt(picks * share * (1 - share)) + 5;
}
