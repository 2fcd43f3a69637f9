import { defineState, expiresAt, map, orderedMap } from 'quorate/state';
import { refusal, type Seat } from './booking.ts';

const MAX_SEATS = 2;

/**
 * The second release. `hold` has a new rule: two seats for each user at most. The collection `seats` is split into `holds` and `sales`.
 * Arguments and results stay as they were, so clients and open pages work with both releases.
 */
export const booking2 = defineState(
  {
    holds: map<string, string>(), // users by seat
    sales: map<string, string>(),
    byUser: orderedMap<[user: string, seat: string], string>(),
  },
  {
    hold({ holds, sales, byUser }, seat: string, user: string, ttlMs: number) {
      if (holds.has(seat) || sales.has(seat)) throw refusal('taken', `${seat} is taken`);
      const own = [...byUser.keys({ prefix: [user] })];
      if (own.length >= MAX_SEATS) throw refusal('too-many', `${user} may have ${MAX_SEATS} seats at most`);
      holds.set(seat, user, { ttlMs });
      byUser.set([user, seat], seat, { ttlMs });
    },
    buy({ holds, sales, byUser }, seat: string, user: string) {
      if (!byUser.has([user, seat])) throw refusal('not-held', `${user} does not hold ${seat}`);
      holds.delete(seat);
      sales.set(seat, user);
      byUser.set([user, seat], seat);
    },
  },
  {
    seatsOf: ({ byUser }, user: string) => [...byUser.values({ prefix: [user] })],
    taken({ holds, sales }) {
      const taken = new Map<string, Seat>();
      for (const [seat, user] of holds) taken.set(seat, { user, isSold: false });
      for (const [seat, user] of sales) taken.set(seat, { user, isSold: true });
      return Object.fromEntries(taken);
    },
  },
  {
    version: 2,
    migrate({ holds, sales }, _from, collection) {
      const seats = collection('seats', map<string, Seat>());
      for (const [seat, { user, isSold }] of seats) {
        if (isSold) sales.set(seat, user);
        else holds.set(seat, user, { expiresAt: expiresAt(seats, seat) });
        seats.delete(seat);
      }
    },
    revert({ holds, sales }, _to, collection) {
      const seats = collection('seats', map<string, Seat>());
      for (const [seat, user] of holds) {
        seats.set(seat, { user, isSold: false }, { expiresAt: expiresAt(holds, seat) });
        holds.delete(seat);
      }
      for (const [seat, user] of sales) {
        seats.set(seat, { user, isSold: true });
        sales.delete(seat);
      }
    },
  },
);
