/** The longest identity of a journal, in characters. */
const MAX_IDENTITY_LENGTH = 64;

/** Tells whether a value from outside is a count, an index, or another whole number from 0 on. */
export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Tells whether a value from outside can be the identity of a journal: a text of 1 to 64 characters. */
export function isIdentity(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= MAX_IDENTITY_LENGTH;
}
