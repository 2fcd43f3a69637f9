import type { AnyState } from './define.ts';

/** The version of a program that defines no state of its own. Such a member does not affect the data version. */
export const NO_STATE = 0;

/**
 * Adds built-in states ("parts"), such as the job queues, to the user's state, so that one command can change several
 * of them. Their collections and functions are stored and called as `PART.NAME`. The user's version does not apply to
 * them.
 */
export function combineStates<State extends AnyState>(
  userState: State | undefined,
  parts: Readonly<Record<string, AnyState>>,
): State {
  return { ...(userState ?? ({ collections: {}, commands: {}, queries: {}, version: NO_STATE } as State)), parts };
}

/** The prefix of a part's collection and function names. */
export function prefixOfPart(part: string): string {
  return `${part}.`;
}

/** Whether a function or a collection belongs to a part. User-defined names contain no dot. */
export function belongsToPart(name: string): boolean {
  return name.includes('.');
}
