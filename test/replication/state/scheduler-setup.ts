import {
  defineState,
  expiresAt,
  map,
  orderedMap,
  queue,
  schedule,
  type Expiry,
  type ScheduleOptions,
} from '../../../src/entries/state.ts';

export const collections = {
  values: map<string, number>(),
  index: orderedMap<[number, string], true>(),
  ran: queue<string>(),
  timers: schedule(),
};
export const state = defineState(
  collections,
  {
    set({ values }, key: string, expiry?: Expiry, thenThrow = false) {
      values.set(key, 1, expiry);
      if (thenThrow) throw new Error('taken back');
    },
    remove: ({ values }, key: string) => values.delete(key),
    has: ({ values }, key: string) => values.has(key),
    setBoth({ values, index }, key: string, expiresAt: number) {
      values.set(key, 1, { expiresAt });
      index.set([1, key], true, { expiresAt });
      index.set([2, key], true, { expiresAt });
    },
    count: ({ values }) => values.size,
    later: ({ timers }, name: string, args: unknown[], options: ScheduleOptions) => timers.add(name, args, options),
    cancel: ({ timers }, id: string) => timers.delete(id),
    note: ({ ran }, text: string) => ran.push(text),
    fail({ ran }) {
      ran.push('failed');
      throw Object.assign(new Error('no'), { code: 'refused' });
    },
    sort: ({ ran }, texts: string[]) => ran.push(texts.sort().join()),
    again: ({ timers }): string => timers.add('again', [], { delayMs: 0 }),
  },
  {
    keys: ({ values }) => [...values.keys()],
    expiresAt: ({ values }, key: string) => expiresAt(values, key),
    sizes: ({ values, index }) => [values.size, index.size],
    waiting: ({ timers }, id: string) => [timers.size, timers.timeOf(id) ?? null],
    ran: ({ ran }) => [...ran],
  },
);
