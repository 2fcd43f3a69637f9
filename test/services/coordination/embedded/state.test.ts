import { describe, expect, it } from 'vitest';
import { storeState } from '../../../../src/services/coordination/embedded/state.ts';
import type { Comparison } from '../../../../src/services/coordination/embedded/transaction.ts';
import { StateLog } from '../../../replication/state/state-log.ts';
import { defineState } from '../../../../src/entries/state.ts';
import { skipToRevision } from '../../../../src/services/coordination/embedded/restored.ts';
import { collections } from '../../../../src/services/coordination/embedded/rows.ts';

const codeOf = (log: StateLog, name: string, ...args: unknown[]): unknown =>
  (log.all([name, ...args])[0] as { readonly code?: string }).code;

describe('the state of an embedded store', () => {
  it('refuses writes whose conditions do not hold, and changes nothing', () => {
    const log = new StateLog(storeState);
    const revision = log.call('put', 'a', '1') as number;
    log.call('grant', 1000, '7');
    const keeping = { type: 'put', key: 'b', value: null, lease: '', withPrevious: false };
    expect([
      codeOf(log, 'put', 'a', '2', '', { ifRevision: 0 }),
      codeOf(log, 'put', 'a', '2', '', { ifRevision: revision + 1 }),
      codeOf(log, 'remove', 'a', { ifRevision: revision - 1 }),
      codeOf(log, 'enqueue', '', 'a', '2'),
      codeOf(log, 'put', 'a', '2', '', { ifRevision: revision, guard: ['a', revision - 1] }),
      codeOf(log, 'remove', 'a', { guard: ['gone', revision] }),
      codeOf(log, 'put', 'a', '2', '8'),
      codeOf(log, 'grant', 1000, '7'),
      codeOf(log, 'compact', revision + 1),
      codeOf(log, 'compact', 1),
      codeOf(log, 'transact', { compare: [], success: [keeping], failure: [] }),
    ]).toEqual([
      ...['conflict', 'conflict', 'conflict', 'conflict', 'not-held', 'not-held', 'session-lost', 'lease-exists'],
      ...['future-revision', 'compacted', 'no-such-key'],
    ]);
    expect(log.query('get', 'a')).toEqual(['1', revision, revision, 1, '']);
  });

  it.each<[Comparison['is'], string, boolean]>([
    ['=', '1', false],
    ['!=', '1', false],
    ['!=', '3', true],
    ['<', '2', false],
    ['<', '3', true],
    ['>', '1', false],
    ['>', '0', true],
  ])(
    'applies a comparison to every row in a range (values 1 and 2, operator %s, operand %s, result %s)',
    (is, than, succeeded) => {
      const log = new StateLog(storeState);
      log.all(['put', 'a1', '1'], ['put', 'a2', '2']);
      const compare = [{ from: 'a', to: 'b', what: 'value', is, than }];
      expect(log.call('transact', { compare, success: [], failure: [] })).toMatchObject({ succeeded });
    },
  );

  it('deletes a key on revocation only if its latest write used the revoked lease', () => {
    const log = new StateLog(storeState);
    log.all(['grant', 1000, '1'], ['grant', 1000, '12']);
    log.all(['put', 'moved', '', '1'], ['put', 'moved', '', '12'], ['put', 'freed', '', '1'], ['put', 'freed', '']);
    log.all(['put', 'again', '', '1'], ['remove', 'again'], ['put', 'again', '']);
    log.all(['put', 'twice', '', '1'], ['put', 'twice', '', '1']);
    expect([log.call('revoke', '1'), log.call('revoke', '1')]).toEqual([true, false]);
    expect(['moved', 'freed', 'again', 'twice'].filter((key) => log.query('get', key) === null)).toEqual(['twice']);
  });

  it('preserves binary data, large values, leases and history across a snapshot restore', async () => {
    const log = new StateLog(storeState);
    const bytes = String.fromCharCode(...Array.from({ length: 256 }, (_, byte) => byte));
    for (let at = 0; at < 12; at++) log.call('grant', 1000 + at, `${at + 1}`);
    for (let at = 0; at < 60; at++) log.call('put', bytes.slice((at % 20) * 13), bytes.repeat(at), `${(at % 12) + 1}`);
    log.all(['put', '__proto__', ''], ['put', '\xFF', 'a\uD800'], ['revoke', '3'], ['compact', 5], ['keep']);
    const restored = await log.restored();
    const all = (of: StateLog): unknown[] => [
      ...['head', 'size', 'leased'].map((name) => of.query(name)),
      ...[4, 5].map((revision) => of.query('changesAfter', revision)),
      of.query('range', { from: '', revision: 30 }),
      of.query('leasesAfter', 0),
    ];
    expect(all(restored)).toEqual(all(log));
    for (const member of [log, restored]) member.all(['revoke', '12'], ['grant', 5, '99'], ['compact', 6]);
    expect(all(restored)).toEqual(all(log));
  });
});

describe('a store with revisions 2 to 4', () => {
  /** `inflate` sets a byte counter without allocating the memory. */
  const state = defineState(
    collections,
    {
      ...storeState.commands,
      inflate: (store, counter: 'bytes' | 'historyBytes', to: number) => store[counter].add(to - store[counter].value),
      skipTo: (store, revision: number) => skipToRevision(store, revision),
    },
    storeState.queries,
  );

  function open(): StateLog {
    const log = new StateLog(state);
    log.all(['put', 'b', '1'], ['put', 'c', '0'], ['put', 'a', '1']);
    return log;
  }

  it('reads at the compacted revision, and not before it', () => {
    const log = open();
    log.call('compact', 3);
    expect(log.query('range', { from: '', revision: 3 })).toMatchObject({ count: 2 });
    expect(() => log.query('range', { from: '', revision: 2 })).toThrow('is forgotten');
    expect([2, 3].map((after) => log.query('rowsBefore', after, 4))).toEqual([null, [null]]);
  });

  it.each([
    [{ descending: true }, 'cb'],
    [{ sortBy: 'value' }, 'ca'],
    [{ sortBy: 'value', descending: true }, 'ab'],
  ])('sorts by %j before it applies the limit', (order, keys) => {
    const { rows } = open().query('range', { from: '', limit: 2, ...order }) as { rows: [string][] };
    expect(rows.map(([key]) => key).join('')).toBe(keys);
  });

  it.each([
    [303, null],
    [302, 3],
    [1, 3],
  ])('given a history budget of %i bytes, picks %s as the revision to compact to', (bytes, revision) => {
    expect(open().query('excess', bytes)).toBe(revision);
  });

  it.each([
    [-101, 1],
    [-100, 2],
    [1000, 4],
  ])('with a history of 64 MiB plus %i bytes, compacts to revision %i on the next write', (bytes, compacted) => {
    const log = open();
    log.all(['inflate', 'historyBytes', 64 * 1024 ** 2 + bytes], ['put', 'd', '']);
    expect(log.query('head')).toMatchObject({ revision: 5, compacted });
  });

  it.each([
    [-1, '12', undefined],
    [0, '12', 'store-full'],
    [9, '2', undefined],
  ])('when its size is 2 GiB plus %i bytes, answers a put of %s with the error code %s', (bytes, value, code) => {
    const log = open();
    log.call('inflate', 'bytes', 2 * 1024 ** 3 + bytes);
    expect(codeOf(log, 'put', 'a', value)).toBe(code);
  });

  it.each([
    [2, 5],
    [4, 5],
    [9, 9],
  ])('when a restore skips to revision %i, continues from revision %i', (wanted, revision) => {
    const log = open();
    log.call('skipTo', wanted);
    expect(log.query('head')).toMatchObject({ revision, compacted: revision });
  });
});
