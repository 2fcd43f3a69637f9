import { vi } from 'vitest';
import {
  counter,
  defineState,
  expiresAt,
  map,
  orderedMap,
  queue,
  type QueryWatch,
} from '../../../src/entries/state.ts';
import type { TestTime } from '../../../src/entries/state/testing.ts';

export const querySpy = vi.fn();
const tracked = <Value>(value: Value): Value => (querySpy(), value);

export const collections = {
  values: map<string, number>(),
  byUser: orderedMap<[string, number], true>(),
  line: queue<number>(),
  sum: counter(),
};
export const state = defineState(
  collections,
  {
    put: ({ values }, key: string, value: number, ttlMs?: number) => values.set(key, value, { ttlMs }),
    remove: ({ values }, key: string) => values.delete(key),
    book: ({ byUser }, user: string, seat: number) => byUser.set([user, seat], true),
    push: ({ line }) => line.push(1),
    add: ({ sum }) => sum.add(),
  },
  {
    get: ({ values }, key: string) => tracked(values.get(key)),
    has: ({ values }, key: string) => values.has(key),
    expires: ({ values }, key: string) => expiresAt(values, key) !== undefined,
    size: ({ values }) => values.size,
    keys: ({ values }) => [...values.keys()],
    users: ({ byUser }) => [...byUser.keys()].length,
    seatsOf: ({ byUser }, user: string) => tracked([...byUser.keys({ prefix: [user] })]),
    first: ({ line }) => line.peek(),
    waiting: ({ line }) => line.size,
    line: ({ line }) => [...line],
    sum: ({ sum }) => sum.value,
    pointed: ({ values }) => values.get(`${values.get('pointer')}`),
    many: ({ values }) => Array.from({ length: 300 }, (_, at) => values.get(`${at}`) ?? 0).at(-1),
    last: ({ values }, keys: string[]) => values.get(keys.pop()!),
    isAfter: ({ context }, time: number) => context.time > time,
    positive({ sum }) {
      if (sum.value > 0) throw Object.assign(new Error('too much'), { code: 'refused' });
      return 0;
    },
  },
);

/** Consumes a watch in the background. Returns a live list of its results, followed by any error. */
export async function collectResults(time: TestTime, watch: QueryWatch<unknown>): Promise<unknown[]> {
  const seen: unknown[] = [];
  const read = async () => {
    for await (const answer of watch) seen.push(answer);
  };
  read().catch((error: unknown) => seen.push(error));
  await time.advance(10);
  return seen;
}
