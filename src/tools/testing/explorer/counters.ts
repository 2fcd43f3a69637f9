/**
 * The kinds of event that the model checker limits per run, to keep the state space finite. `notices` are peer up and
 * down events.
 */
export type Counter = 'crashes' | 'commands' | 'notices' | 'losses' | 'duplications';

/** The maximum value of each counter. */
export const MAX_COUNTS: Readonly<Record<Counter, number>> = {
  crashes: 127,
  commands: 1023,
  notices: 127,
  losses: 15,
  duplications: 15,
};

/** The bit offset of each counter in the packed 32-bit word. */
const SHIFTS: Readonly<Record<Counter, number>> = {
  crashes: 0,
  commands: 7,
  notices: 17,
  losses: 24,
  duplications: 28,
};

/** Extracts one counter. All counters are packed into a single word to keep states small. */
export function countOf(word: number, counter: Counter): number {
  return (word >>> SHIFTS[counter]) & MAX_COUNTS[counter];
}

/** Returns `word` with a counter incremented. */
export function incrementCounter(word: number, counter: Counter): number {
  return word + (1 << SHIFTS[counter]);
}
