import { FIRST_SEED } from '../support/budget.ts';

/** Invariants hold for any seeds. How often the runs meet a rare event is checked only for the default ones. */
export const hasDefaultSeeds = FIRST_SEED === 1;

/** Wraps a seeded run, so that its failure names the seed. */
export function namingSeed<Rest extends unknown[], Result>(run: (seed: number, ...rest: Rest) => Result): typeof run {
  return (seed, ...rest) => {
    try {
      return run(seed, ...rest);
    } catch (cause) {
      throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause });
    }
  };
}
