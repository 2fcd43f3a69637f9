import { isDeepStrictEqual } from 'node:util';
import type { Sale } from './buyers.js';
import type { Contents } from './protocol.js';

/** How the members compare with what the buyers were told. */
export interface Verdict {
  /** Acknowledged sales. */
  readonly sold: number;
  /** Those of them whose seat is free, only held, or another user's on some member. */
  readonly changed: number;
  /** Whether all members have the same seats and the same index. */
  readonly areEqual: boolean;
}

export function judge(sales: readonly Sale[], members: readonly Contents[]): Verdict {
  const isKept = ({ seat, user }: Sale): boolean =>
    members.every(
      ({ taken, byUser }) => isDeepStrictEqual(taken[seat], { user, isSold: true }) && byUser[user]?.includes(seat),
    );
  return {
    sold: sales.length,
    changed: sales.filter((sale) => !isKept(sale)).length,
    areEqual: members.every((contents) => isDeepStrictEqual(contents, members[0])),
  };
}
