import { describe, expect, it } from 'vitest';
import { counter, document, MergeState, set } from '../../../src/entries/merge.js';
import { Forgetting } from '../../../src/replication/merge/replica/forgetting.js';
import { MergeStore } from '../../../src/replication/merge/store.js';
import { Group } from './group.js';

it('a counter refuses to go below the least exact number', () => {
  const { sum } = new MergeState({ sum: counter() }, { id: 'a' }).data;
  sum.add(Number.MIN_SAFE_INTEGER);
  expect(() => sum.add(-1)).toThrow('would exceed the safe integers');
});

it.each([
  ['a text of 256 letters', 'x'.repeat(256)],
  ['a negative number', -1],
])('a key that is %s comes back from the bytes of a state', (_, key) => {
  const shape = { tags: set<string | number>() };
  const [a, b] = [new MergeState(shape, { id: 'a' }), new MergeState(shape, { id: 'b' })];
  a.data.tags.add(key);
  b.merge(a.encode());
  expect([...b.data.tags]).toEqual([key]);
});

describe('a document', () => {
  const shape = { text: document((updates) => new Uint8Array(10 * updates.length)) };

  it('takes an update that would be too large together with the others', () => {
    const { text } = new MergeState(shape, { id: 'a', maxValueBytes: 100 }).data;
    for (let i = 0; i < 20; i++) text.update(Uint8Array.of(i));
    expect(text.get()).toHaveLength(200);
  });

  it('keeps an update whose bytes the caller uses again', () => {
    const { text } = new MergeState(shape, { id: 'a' }).data;
    const update = Uint8Array.of(1);
    text.update(update);
    update.fill(2);
    expect(text.get()).toEqual(Uint8Array.of(1));
  });
});

describe('a run whose first event all have', () => {
  const run = 'c~00000001';
  const pastAt = (id: string, peerRun: string, beyond: Record<string, number[]> = {}): Forgetting => {
    const [store, vector, peer] = [new MergeStore(), { [run]: 1 }, peerRun.charAt(0)];
    store.merge({ context: { vector, beyond }, entries: [] });
    const reports = { [peer]: { run: peerRun, vector } };
    return new Forgetting(store, { run: `${id}~00000001`, peers: [peer], reports, empty: null });
  };

  it('is not over while its replica still writes under it', () => {
    expect([run, 'c~00000002'].map((peerRun) => pastAt('a', peerRun).isOver(run))).toEqual([false, true]);
  });

  it('is not over while there are later events behind a gap', () => {
    expect(pastAt('a', 'c~00000002', { [run]: [3, 3] }).isOver(run)).toBe(false);
  });
});

describe('the run of a replica that was restarted and left nothing', () => {
  async function restarted(membersOfB: readonly string[]): Promise<{ readonly group: Group; readonly shard: string }> {
    const group = new Group();
    const options = { compareEveryMs: 600_000 };
    const a = await group.open('a', ['a', 'b'], options);
    const b = await group.open('b', ['a', 'b'], options);
    b.data.tags.add('x').delete('x');
    await group.clock.run(10);
    const [shard = ''] = Object.keys(a.positions());
    await group.close('b');
    await group.open('b', membersOfB, options);
    await group.clock.run(4 * 3_600_000);
    return { group, shard };
  }

  it('is retired in its own group only', async () => {
    const { group, shard } = await restarted(['a', 'b']);
    const shards = [shard, shard.replace('merge/', 'other/')];
    expect(shards.map((one) => group.replicas.get('a')?.isRetired(one))).toEqual([true, false]);
  });

  it('is not retired while a peer knows of a further member', async () => {
    const { group, shard } = await restarted(['a', 'b', 'c']);
    expect(group.replicas.get('a')?.isRetired(shard)).toBe(false);
  });
});
