import { describe, expect, it } from 'vitest';
import { storeState } from '../../../../src/services/coordination/embedded/state.js';
import type { Comparison } from '../../../../src/services/coordination/embedded/transaction.js';
import { StateLog } from '../../../replication/state/state-log.js';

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
  ])('compares every row of a range: 1 and 2 %s %s is %s', (is, than, succeeded) => {
    const log = new StateLog(storeState);
    log.all(['put', 'a1', '1'], ['put', 'a2', '2']);
    const compare = [{ from: 'a', to: 'b', what: 'value', is, than }];
    expect(log.call('transact', { compare, success: [], failure: [] })).toMatchObject({ succeeded });
  });

  it('ends a key with the lease of its last write alone', () => {
    const log = new StateLog(storeState);
    log.all(['grant', 1000, '1'], ['grant', 1000, '12']);
    log.all(['put', 'moved', '', '1'], ['put', 'moved', '', '12'], ['put', 'freed', '', '1'], ['put', 'freed', '']);
    log.all(['put', 'again', '', '1'], ['remove', 'again'], ['put', 'again', '']);
    log.all(['put', 'twice', '', '1'], ['put', 'twice', '', '1']);
    expect([log.call('revoke', '1'), log.call('revoke', '1')]).toEqual([true, false]);
    expect(['moved', 'freed', 'again', 'twice'].filter((key) => log.query('get', key) === null)).toEqual(['twice']);
  });

  it('is the same after a restore, with every byte, large values, leases and history', async () => {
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
    for (const of of [log, restored]) of.all(['revoke', '12'], ['grant', 5, '99'], ['compact', 6]);
    expect(all(restored)).toEqual(all(log));
  });
});
