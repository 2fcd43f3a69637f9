import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.ts';
import { defineState, orderedMap } from '../../../../src/entries/state.ts';
import { history } from '../../../../src/services/coordination/embedded/history.ts';
import type { Change } from '../../../../src/services/coordination/embedded/read.ts';
import { collections, type Row } from '../../../../src/services/coordination/embedded/rows.ts';
import { storeState } from '../../../../src/services/coordination/embedded/state.ts';
import { seedsFor } from '../../../support/budget.ts';
import { StateLog } from '../../../replication/state/state-log.ts';

/** A reference model that keeps a full copy of the rows at every revision, and a list of all changes. */
class NaiveStore {
  readonly revisions = new Map<number, ReadonlyMap<string, Row>>([[1, new Map()]]);
  readonly changes: Change[] = [];

  get last(): number {
    return this.revisions.size;
  }

  write(change: (rows: Map<string, Row>, revision: number) => void): void {
    const before = this.revisions.get(this.last)!;
    const rows = new Map(before);
    const revision = this.last + 1;
    change(rows, revision);
    for (const key of new Set([...before.keys(), ...rows.keys()])) {
      if (before.get(key) !== rows.get(key)) this.changes.push([key, revision, rows.get(key) ?? null]);
    }
    this.revisions.set(revision, rows);
  }

  put(key: string, value: string): void {
    this.write((rows, revision) => {
      const [, created = revision, , version = 0] = rows.get(key) ?? [];
      rows.set(key, [value, created, revision, version + 1, '']);
    });
  }
}

const keys = ['a', 'b', 'c', 'd'];
const sorted = (rows: ReadonlyMap<string, Row>): unknown[] => [...rows].sort(([a], [b]) => (a < b ? -1 : 1));

describe('the history of an embedded store', () => {
  it.each(seedsFor(5, 50))('matches a reference model for past reads and `changesAfter` (seed %i)', async (seed) => {
    const random = seededRandom(seed);
    const pick = (from: number, to: number): number => from + Math.floor(random() * (to - from + 1));
    let log = new StateLog(storeState);
    const naive = new NaiveStore();
    for (let step = 0; step < 60; step++) {
      const key = keys[pick(0, 3)]!;
      if (random() < 0.6) {
        log.call('put', key, `${step}`);
        naive.put(key, `${step}`);
      } else if (log.call('remove', key) === true) {
        naive.write((rows) => rows.delete(key));
      }
      if (step === 30) log = await log.restored();
    }
    const at = pick(1, naive.last);
    const { rows } = log.query('range', { from: '', revision: at }) as { rows: unknown };
    expect(rows).toEqual(sorted(naive.revisions.get(at)!));
    const order = ([aKey, a]: Change, [bKey, b]: Change): number => a - b || (aKey < bKey ? -1 : 1);
    expect([...(log.query('changesAfter', at) as Change[])].sort(order)).toEqual(
      naive.changes.filter(([, revision]) => revision > at).sort(order),
    );
  });

  it('distinguishes an empty value from a missing key after a restore', async () => {
    const log = new StateLog(storeState);
    const revision = log.call('put', 'a', '');
    log.call('put', 'a', 'x');
    const restored = await log.restored();
    expect(restored.query('range', { from: '', revision })).toMatchObject({ rows: [['a', ['', 2, 2, 1, '']]] });
  });

  it('is rolled back when the command that modified it throws', () => {
    const state = defineState(
      { history: history() },
      {
        add: ({ history }, revision: number) => history.add(revision, ['a', null]),
        replaceAndFail({ history }, oldest: number, next: number) {
          history.forget(oldest);
          history.add(next, ['b', null]);
          throw new Error('no');
        },
      },
      { has: ({ history }) => [1, 2, 3].filter((revision) => history.get(revision) !== undefined) },
    );
    const log = new StateLog(state);
    log.all(['add', 1], ['add', 2], ['replaceAndFail', 1, 3]);
    expect(log.query('has')).toEqual([1, 2]);
  });

  it('keeps its original snapshot format, so that members of all versions can read it', async () => {
    const flat = defineState(
      { ...collections, history: orderedMap<number, unknown>() },
      {},
      { changes: ({ history }) => [...history] },
    );
    const log = new StateLog(storeState);
    log.call('put', 'a', 'x');
    log.call('put', 'a', 'y');
    log.call('transact', { compare: [], success: [put('a', 'z'), put('b', '1')], failure: [] });
    const first = await log.restored(log.machine.snapshot(), flat);
    expect(first.query('changes')).toEqual([
      [2, ['a', null, 0, 0, 0, '']],
      [3, ['a', 'x', 2, 2, 1, '']],
      [4, ['a', 'y', 2, 3, 2, '', 'b', null, 0, 0, 0, '']],
    ]);
    const again = await first.restored(first.machine.snapshot(), storeState);
    expect(again.query('changesAfter', 1)).toEqual(log.query('changesAfter', 1));
    expect(again.query('range', { from: '', revision: 3 })).toEqual(log.query('range', { from: '', revision: 3 }));
  });
});

function put(key: string, value: string): object {
  return { type: 'put', key, value, lease: '', withPrevious: false };
}
