import { describe, expect, it } from 'vitest';
import { copyContext, emptyContext } from '../../../src/entries/clock.ts';
import { seededRandom } from '../../../src/entries/core.ts';
import { MergeState, set } from '../../../src/entries/merge.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MAX_EARLY_BYTES, MAX_EARLY_DELTAS } from '../../../src/replication/merge/replica/early-deltas.ts';
import { encodeRecords, replayInto } from '../../../src/replication/merge/replica/records.ts';
import { MAX_REMOVALS, Removals } from '../../../src/replication/merge/replica/removals.ts';
import { IncomingTransfers, OutgoingTransfers } from '../../../src/replication/merge/replica/transfers.ts';
import { budget } from '../../support/budget.ts';
import { Group } from './group.ts';

const newState = (id: string): MergeState<{ tags: ReturnType<typeof set<number>> }> =>
  new MergeState({ tags: set<number>() }, { id, random: seededRandom(1) });

describe('deltas that arrive before their predecessor', () => {
  /** Delays the first delta and blocks fetches. Returns how many elements `b` has once that delta arrives. */
  async function countAfterReordering(elements: readonly (string | number)[]): Promise<number> {
    const group = await Group.start(['a', 'b']);
    const [a, b] = group.all;
    await group.clock.run(10);
    let delayMs = 100;
    group.delays = (_from, _to, { type }) => (type === 'delta' ? [delayMs] : []);
    for (const element of ['first', ...elements]) {
      a!.data.tags.add(element);
      await a!.flush();
      delayMs = 0;
    }
    await group.clock.run(50);
    expect(b!.data.tags.size).toBe(0);
    await group.clock.run(100);
    const { size } = b!.data.tags;
    group.delays = () => [0];
    await group.converge();
    return size;
  }

  const numbers = (length: number): number[] => Array.from({ length }, (_, i) => i);

  it('are buffered, then merged when the predecessor arrives', async () => {
    expect(await countAfterReordering(numbers(MAX_EARLY_DELTAS))).toBe(MAX_EARLY_DELTAS + 1);
  });

  it('must be fetched again if they exceed `MAX_EARLY_DELTAS`', async () => {
    expect(await countAfterReordering(numbers(MAX_EARLY_DELTAS + 1))).toBe(1);
  });

  it('must be fetched again if they exceed `MAX_EARLY_BYTES`', async () => {
    expect(await countAfterReordering(['x'.repeat(MAX_EARLY_BYTES)])).toBe(1);
  });
});

describe('a replica that has missed removals', () => {
  it.each([
    ...budget([], [{ what: 'more than its peer remembers', count: MAX_REMOVALS + 1, restarts: false }]),
    { what: 'before its peer was started again', count: 3, restarts: true },
  ])('applies all missed removals in a single change: $what', async ({ count, restarts }) => {
    const journal = new MemoryJournal();
    const group = new Group();
    const [a, b] = [await group.open('a', ['a', 'b'], { journal }), await group.open('b', ['a', 'b'])];
    for (let i = 0; i < 2 * count; i++) a.data.tags.add(i);
    await group.until(() => b.data.tags.size === 2 * count);
    const sizes: number[] = [];
    b.on('change', () => sizes.push(b.data.tags.size));
    group.lossRate = 1;
    for (let i = 0; i < count; i++) a.data.tags.delete(2 * i);
    await a.flush();
    if (restarts) await group.close('a').then(() => group.open('a', ['a', 'b'], { journal }));
    group.lossRate = 0;
    await group.until(() => sizes.length > 0);
    expect(sizes).toEqual([count]);
  });
});

describe('removals', () => {
  it.each([
    { count: MAX_REMOVALS, isRemembered: true },
    { count: MAX_REMOVALS + 1, isRemembered: false },
  ])('are remembered only up to `MAX_REMOVALS` ($count removals)', ({ count, isRemembered }) => {
    const { store, data, actor } = newState('a');
    const removals = new Removals(store);
    data.tags.add(1);
    for (let i = 0; i < count; i++) {
      removals.add('b', 1);
      removals.end({ vector: { [actor]: 1 }, beyond: {} });
    }
    expect('b' in removals.unknownTo(emptyContext()).vector).toBe(isRemembered);
  });
});

describe('a transfer', () => {
  function begin(): { outgoing: OutgoingTransfers; state: ReturnType<typeof newState> } {
    const state = newState('a');
    for (let i = 0; i < 100; i++) state.data.tags.add(i);
    return { outgoing: new OutgoingTransfers(state.store, new Removals(state.store), state.actor, 1000), state };
  }

  it.each([
    { everyMs: 2000, rounds: 10, goesOn: true },
    { everyMs: 2000, rounds: 11, goesOn: false },
    { everyMs: 100, rounds: 200, goesOn: true },
  ])('expires only after an idle timeout: %j', ({ everyMs, rounds, goesOn }) => {
    const { outgoing } = begin();
    const incoming = new IncomingTransfers(Infinity);
    incoming.add('a', outgoing.partFor('b', emptyContext(), undefined));
    const next = incoming.nextOf('a');
    for (let i = 0; i < rounds; i++) for (const end of [incoming, outgoing]) end.tick(everyMs);
    expect(incoming.nextOf('a')).toEqual(goesOn ? next : undefined);
    expect(outgoing.partFor('b', emptyContext(), next).number).toBe(goesOn ? 1 : 0);
  });

  it('is not merged by a restarted replica that lacks its causal dependencies', async () => {
    const group = await Group.start(['a', 'b']);
    const [a] = group.all;
    a!.data.tags.add('first');
    await group.converge();
    group.delays = () => [];
    a!.data.tags.add('second');
    await a!.flush();
    let isAnswered = false;
    group.delays = (_from, _to, { type }) => ((isAnswered ||= type === 'part') ? (type === 'part' ? [500] : []) : [0]);
    await group.until(() => isAnswered);
    await group.close('b');
    const b = await group.open('b', ['a', 'b']);
    await group.clock.run(1000);
    expect(Array.from(b.data.tags)).toEqual([]);
  });

  it('is discarded on replay if a crash truncated it, even when a complete transfer follows', () => {
    const recordsFrom = (id: string, first: number): Uint8Array[] => {
      const { store, data } = newState(id);
      for (let i = 0; i < 100; i++) data.tags.add(first + i);
      const { delta, rest } = store.pieceOf(copyContext(store.context), 1000);
      return encodeRecords([delta, store.deltaOf(rest)]);
    };
    const { store, data } = newState('c');
    const replay = replayInto(store);
    for (const record of [...recordsFrom('a', 0).slice(0, -1), ...recordsFrom('b', 100)]) replay(record);
    expect([data.tags.size, Math.min(...data.tags)]).toEqual([100, 100]);
  });

  it('is journaled as records that older versions can merge as plain deltas', () => {
    const { store } = begin().state;
    const { delta, rest } = store.pieceOf(copyContext(store.context), 1000);
    const older = newState('b');
    for (const record of encodeRecords([delta, store.deltaOf(rest)])) older.merge(record);
    expect(older.data.tags.size).toBe(100);
  });
});
