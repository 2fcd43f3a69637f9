import type { Seat } from './booking.js';

/** The first message to the process of a member. */
export interface Start {
  readonly name: string;
  /** The variables that `member.ts` reads. */
  readonly environment: Readonly<Record<string, string>>;
}

/** What one member has in its own memory. */
export interface Contents {
  readonly taken: Readonly<Record<string, Seat>>;
  /** The seats of each user in `taken`, from the index. */
  readonly byUser: Readonly<Record<string, readonly string[]>>;
}

/** The questions that the process of a member takes, with their answers. */
export interface Answers {
  readonly status: { readonly isLeader: boolean; readonly dataVersion: number };
  readonly contents: Contents;
}
