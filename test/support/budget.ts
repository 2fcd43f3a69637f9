/** Whether the tests have their long budgets, as in `npm run test:long`. */
export const isThorough = process.env['TEST_BUDGET'] === 'thorough';

/** The first seed: 1, unless `TEST_SEED` is set. `npm run test:long` picks a random seed and prints it. */
export const FIRST_SEED = parseSeed(process.env['TEST_SEED'] ?? '1');

/** Limits a long budget of seeds to this multiple of the quick one. */
const SEED_FACTOR = Number(process.env['TEST_SEED_FACTOR']) || Infinity;

/**
 * Picks a test's size (a case count, a length or a list) for the current budget. `npm test` and the gate use `quick`.
 */
export function budget<Budget>(quick: Budget, long: Budget): Budget {
  return isThorough ? long : quick;
}

/**
 * Consecutive seeds for a test that must pass with any seed. The count is `quick` or `long`, depending on the budget.
 */
export function seedsFor(quick: number, long: number): number[] {
  const length = budget(quick, Math.min(long, SEED_FACTOR * Math.max(quick, 1)));
  return Array.from({ length }, (_, index) => FIRST_SEED + index);
}

/** Parses a seed. The limit of nine digits keeps the following seeds within 31 bits. */
export function parseSeed(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new Error(`the seed is "${text}"; give a whole number of at most nine digits`);
  return Number(text);
}
