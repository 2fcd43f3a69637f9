import { defineState, map, orderedMap } from 'quorate/state';

export type Seat = { user: string; isSold: boolean };
export const refusal = (code: string, message: string) => Object.assign(new Error(message), { code });

/** A user holds a seat and then buys it. A hold that is not bought in time expires. */
export const booking = defineState(
  { seats: map<string, Seat>(), byUser: orderedMap<[user: string, seat: string], string>() },
  {
    hold({ seats, byUser }, seat: string, user: string, ttlMs: number) {
      if (seats.has(seat)) throw refusal('taken', `${seat} is taken`);
      seats.set(seat, { user, isSold: false }, { ttlMs });
      byUser.set([user, seat], seat, { ttlMs });
    },
    buy({ seats, byUser }, seat: string, user: string) {
      if (seats.get(seat)?.user !== user) throw refusal('not-held', `${user} does not hold ${seat}`);
      seats.set(seat, { user, isSold: true }); // without ttlMs, the entry never expires
      byUser.set([user, seat], seat);
    },
  },
  {
    seatsOf: ({ byUser }, user: string) => [...byUser.values({ prefix: [user] })],
    taken: ({ seats }) => Object.fromEntries(seats),
  },
);
