import type { Seat } from './booking.ts';

/** The startup message for a member process. */
export interface Start {
  readonly name: string;
  /** The variables that `member.ts` reads. */
  readonly environment: Readonly<Record<string, string>>;
}

/** One member's local data. */
export interface Contents {
  readonly taken: Readonly<Record<string, Seat>>;
  /** The seats of each user in `taken`, from the index. */
  readonly byUser: Readonly<Record<string, readonly string[]>>;
}

/** Maps each query that a member process supports to its response. */
export interface Answers {
  readonly status: { readonly isLeader: boolean; readonly dataVersion: number };
  readonly contents: Contents;
}
