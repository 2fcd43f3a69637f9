import { describe, expect, it } from 'vitest';
import { defineState, map, queue } from '../../../src/entries/state.ts';
import { copyForStorage } from '../../../src/replication/state/collections/stored-value.ts';
import { StateLog } from './state-log.ts';

describe('copyForStorage', () => {
  it('copies byte arrays into non-overlapping memory with little overhead', () => {
    const lengths = Array.from({ length: 300 }, (_, i) => 4 * i);
    const kept = lengths.map((length, i) => copyForStorage(new Uint8Array(length).fill(i)));
    for (const [i, bytes] of kept.entries()) {
      expect(Buffer.compare(bytes, new Uint8Array(lengths[i]!).fill(i))).toBe(0);
      expect(bytes.buffer.byteLength).toBeLessThanOrEqual(Math.max(1024, bytes.length));
    }
  });

  it('keeps stored bytes intact when a caller transfers the buffer of a query result', () => {
    const state = defineState(
      { values: map<string, Uint8Array>() },
      { set: ({ values }, key: string, value: Uint8Array) => values.set(key, value) },
      { get: ({ values }, key: string) => values.get(key) },
    );
    const log = new StateLog(state);
    log.call('set', 'a', new Uint8Array(100));
    const got = log.query('get', 'a') as Uint8Array<ArrayBuffer>;
    structuredClone(got, { transfer: [got.buffer] });
    expect(log.query('get', 'a')).toEqual(new Uint8Array(100));
  });
});

it("a queue's values are frozen, including after a snapshot restore", async () => {
  const state = defineState(
    { jobs: queue<{ tries: number }>() },
    { push: ({ jobs }) => jobs.push({ tries: 0 }) },
    { isFrozen: ({ jobs }) => jobs.size === 1 && Object.isFrozen(jobs.peek()) },
  );
  const log = new StateLog(state);
  log.call('push');
  expect([log.query('isFrozen'), (await log.restored()).query('isFrozen')]).toEqual([true, true]);
});
