import { isDeepStrictEqual } from 'node:util';
import type { Sale } from './buyers.ts';
import type { Contents } from './protocol.ts';

/** The result of comparing the members' data with the acknowledged purchases. */
export interface Verdict {
  /** Acknowledged sales. */
  readonly sold: number;
  /** Acknowledged sales whose seat is free, merely held or owned by another user on some member. */
  readonly changed: number;
  /** Whether all members have the same seats and the same index. */
  readonly areEqual: boolean;
}

export function judge(sales: readonly Sale[], members: readonly Contents[]): Verdict {
  const isIntact = ({ seat, user }: Sale): boolean =>
    members.every(
      ({ taken, byUser }) => isDeepStrictEqual(taken[seat], { user, isSold: true }) && byUser[user]?.includes(seat),
    );
  return {
    sold: sales.length,
    changed: sales.filter((sale) => !isIntact(sale)).length,
    areEqual: members.every((contents) => isDeepStrictEqual(contents, members[0])),
  };
}
