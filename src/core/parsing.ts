/** The maximum length of a journal identity, the id that distinguishes one journal from another. */
const MAX_IDENTITY_LENGTH = 64;

/** Whether an untrusted value is a non-negative integer, such as a count or an index. */
export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Whether an untrusted value is a valid journal identity: a string of 1 to 64 characters. */
export function isIdentity(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= MAX_IDENTITY_LENGTH;
}
