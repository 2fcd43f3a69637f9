import { counter, defineState, map } from '../../../src/entries/state.js';

export const first = defineState(
  { seats: map<string, string>(), migrations: counter() },
  { book: ({ seats }, seat: string, user: string, ttlMs?: number) => seats.set(seat, user, { ttlMs }) },
  { ownerOf: ({ seats }, seat: string) => seats.get(seat), migrations: ({ migrations }) => migrations.value },
);
