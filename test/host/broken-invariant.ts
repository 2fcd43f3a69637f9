import { expect } from 'vitest';

/** Matches the error for the invariant with this name. */
export function brokenInvariant(name: string): Error {
  const message: unknown = expect.stringContaining(name);
  return expect.objectContaining({ code: 'invariant-broken', outcome: 'unknown', message }) as Error;
}
