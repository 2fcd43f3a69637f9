/** Whether the tests have their long budgets, as in `npm run test:long`. */
export const isThorough = process.env['TEST_BUDGET'] === 'thorough';

/** Where all seeds begin: 1, unless `TEST_SEED` is set. `npm run test:long` draws a new one, and prints it. */
export const FIRST_SEED = parseSeed(process.env['TEST_SEED'] ?? '1');

/** How much a test covers: a number of cases, a size, a list. `npm test` and the gate take `quick`. */
export function budget<Budget>(quick: Budget, long: Budget): Budget {
  return isThorough ? long : quick;
}

/** The seeds of a test that must pass with any seed: `quick` of them, or `long`. */
export function seedsFor(quick: number, long: number): number[] {
  return Array.from({ length: budget(quick, long) }, (_, index) => FIRST_SEED + index);
}

/** Reads a seed. Nine digits leave room to count on from it within 31 bits. */
export function parseSeed(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new Error(`the seed is "${text}"; give a whole number of at most nine digits`);
  return Number(text);
}
