import { describe, expect, it } from 'vitest';
import { encodeContext } from '../../../src/clock/context.ts';
import { decodePeerContext } from '../../../src/replication/merge/replica/peer-context.ts';
import { absorbSubtotals } from '../../../src/replication/merge/types/counter.ts';
import { Site } from '../../../src/replication/merge/types/type.ts';
import { checkHistory, RestartingGroup } from './restarting-group.ts';
import { checkAllOrders, startRun } from './takeover-model.ts';

async function deploy(group: RestartingGroup, ids = group.ids): Promise<number> {
  for (const id of ids) {
    await group.restart(id);
    group.counts(id).get('n').add(1);
  }
  await group.clock.run(3000);
  return group.replicas.get('a')!.status().entries;
}

it('a counter keeps one entry for each replica through restarts on journals', async () => {
  const group = new RestartingGroup('abc');
  for (let n = 0; n < 4; n++) expect(await deploy(group)).toBe(3);
  expect(group.counts('b').get('n').value).toBe(12);
});

it.each([{ c: 'c' }, {}])(
  "a counter's entries are not merged while a writer is partitioned (additional members: %j)",
  async (more) => {
    const group = new RestartingGroup('abc');
    await deploy(group);
    group.isolated.add('c');
    await group.restart('a');
    group.replicas.get('a')!.setMembers({ a: 'a', b: 'b', ...more });
    group.counts('a').get('n').add(1);
    expect(await deploy(group, [])).toBe(4);
  },
);

it('a deleted counter leaves no entries after its subtotals were absorbed', async () => {
  const group = new RestartingGroup('abc');
  for (let n = 0; n < 3; n++) await deploy(group);
  group.counts('b').delete('n');
  expect(await deploy(group, [])).toBe(0);
});

it('a counter is exact in every order of two steps on a journal that was restored twice', () => {
  expect(checkAllOrders(2)).toBe(36);
});

it('a counter is exact through restarts, crashes, restores, deletions and partitions', async () => {
  await expect(checkHistory(1)).resolves.toBeUndefined();
});

it('a re-added replica that deletes a counter removes only the increments that it has seen', async () => {
  const group = new RestartingGroup('abc');
  await group.restartAll();
  await deploy(group, ['a']);
  await group.stop('c');
  group.ids = ['a', 'b'];
  for (let n = 0; n < 3; n++) expect(await deploy(group, ['a'])).toBe(2);
  group.ids = ['a', 'b', 'c'];
  await group.restart('c');
  group.counts('c').delete('n');
  await group.heal();
  expect(group.counts('a').get('n').value).toBe(3);
});

it("a counter's entries from earlier runs are merged only once the member list is complete", async () => {
  const group = new RestartingGroup('abc');
  await deploy(group);
  group.ids = ['a', 'b'];
  expect(await deploy(group, ['a'])).toBe(4);
  group.replicas.get('a')!.setMembers({ a: 'a', b: 'b', c: 'c' });
  expect(await deploy(group, [])).toBe(3);
});

it('a replica that was restored from a backup deletes an idle counter before it has caught up', async () => {
  const group = new RestartingGroup('ab');
  await deploy(group);
  const backup = [...group.records.get('b')!];
  for (let n = 0; n < 3; n++) {
    await group.restartAll();
    await group.heal();
  }
  await group.restart('b', backup);
  group.counts('b').delete('n');
  await group.heal();
  expect(group.counts('a').has('n')).toBe(false);
});

describe.each([1, 2, 4])('a replica whose backup is %i deploys old', (deploys) => {
  async function restore(): Promise<RestartingGroup> {
    const group = new RestartingGroup('abc');
    for (let n = 0; n < 2; n++) await deploy(group);
    const backup = [...group.records.get('b')!];
    group.counts('a').get('n').add(100);
    for (let n = 0; n < deploys; n++) await deploy(group);
    await group.stop('b');
    group.isolated.add('b');
    await group.restart('b', backup);
    return group;
  }
  const values = (group: RestartingGroup) => group.ids.map((id) => group.counts(id).get('n').value);

  it.each([false, true])('deletes exactly the additions that it has seen (restarts first: %s)', async (restarts) => {
    const group = await restore();
    group.counts('b').delete('n');
    await group.clock.run(5000);
    if (restarts) await group.restart('b');
    await group.heal();
    expect(values(group)).toEqual(Array(3).fill(100 + 3 * deploys));
  });

  it('subtracts nothing if the counter has been deleted and used again since', async () => {
    const group = await restore();
    group.counts('a').delete('n');
    await group.clock.run(100);
    group.counts('a').get('n').add(7);
    group.counts('b').delete('n');
    await group.heal();
    expect(values(group)).toEqual([7, 7, 7]);
  });
});

it('the first increment of a counter absorbs a subtotal that was idle across several restarts', async () => {
  const group = new RestartingGroup('ab');
  await deploy(group);
  for (let n = 0; n < 2; n++) await group.restart('a');
  await group.heal();
  group.counts('a').get('n').add(1);
  expect([await deploy(group, []), group.counts('b').get('n').value]).toEqual([2, 3]);
});

it('a replica that was cut off catches up in a group with many past runs', async () => {
  const group = new RestartingGroup('ab');
  const records = Array.from({ length: 100 }, (_, n) => {
    const { counts, close } = startRun('past', n, []);
    counts.get('n').add(1);
    return { group: 'merge', index: 0, data: close() };
  });
  for (const id of group.ids) await group.restart(id, records);
  await group.heal();
  group.isolated.add('b');
  await deploy(group, ['a']);
  await group.heal();
  expect(group.counts('b').get('n').value).toBe(101);
});

it('large contexts of equal length decode to their own events', () => {
  for (const count of [1, 2]) {
    const vector = Object.fromEntries(Array.from({ length: 200 }, (_, n) => [`run-${n}`, count]));
    expect(decodePeerContext(encodeContext({ vector, beyond: {} })).vector).toEqual(vector);
  }
});

/** A run that has claimed an earlier share of 1, and a peer that has the claim. */
function claimShare() {
  const first = startRun('a', 1, ['b']);
  first.counts.get('n').add(1);
  const journal = first.close();
  const run = startRun('a', 2, ['b'], journal);
  return { first, journal, run, peer: startRun('b', 1, [], run.state.encode()) };
}

it.each(['lacks the claim', 'has further events', 'sent a transfer that was dropped', 'knows a rival claim'])(
  'a restarted replica inherits no subtotals if its peer %s',
  (reason) => {
    const { first, journal, run, peer } = claimShare();
    if (reason === 'has further events') peer.counts.delete('n');
    if (reason === 'knows a rival claim')
      for (const { state } of [run, peer]) state.merge(startRun('a', 3, ['b'], journal).state.encode());
    const { context } = (reason === 'lacks the claim' ? first : peer).state.store;
    run.takeover.onCompared('b', context, reason === 'lacks the claim' || reason === 'knows a rival claim');
    expect(run.takeover.absorbableRuns.size).toBe(0);
  },
);

it('deleting a counter removes a subtotal that was concurrently absorbed, but keeps the new increments', () => {
  const { run, peer } = claimShare();
  run.takeover.onCompared('b', peer.state.store.context);
  for (const amount of [2, 4]) run.counts.get('n').add(amount);
  peer.counts.delete('n');
  run.state.merge(peer.state.encode());
  expect(run.counts.get('n').value).toBe(6);
});

it('deleting a counter removes an absorbed subtotal even after the same run absorbs a second one', () => {
  const { first, run, peer } = claimShare();
  const other = startRun('a', 3, []);
  for (const { counts } of [run, other]) counts.get('n').add(2);
  run.state.merge(other.close());
  for (const { state } of [first, other])
    absorbSubtotals(new Site(run.state.replica, ['counts', 'n']), new Set([state.actor]));
  peer.counts.delete('n');
  run.state.merge(peer.state.encode());
  expect(run.counts.get('n').value).toBe(4);
});

it('a subtotal written by version 0.4.0 is claimed only once all writers are in the member list', () => {
  const [old, writer] = [startRun('a', 1, []), startRun('c', 1, [])];
  for (const { counts } of [old, writer]) counts.get('n').add(1);
  old.state.merge(writer.close());
  old.state.store.end(old.state.actor);
  const { takeover } = startRun('a', 2, ['b'], old.state.encode());
  expect(takeover.hasClaim).toBe(false);
  takeover.setPeers(['b', 'c']);
  expect(takeover.hasClaim).toBe(true);
});

it.each([0, 1, 2, 3])(
  'a deletion in sync round %i removes many absorbed subtotals, and their list is dropped once unneeded',
  (at) => {
    let run = startRun('a', 0, ['b']);
    for (let n = 1; n <= 20; n++) {
      run.counts.get('n').add(1);
      run = startRun('a', n, ['b'], run.close());
    }
    const peer = startRun('b', 1, [], run.state.encode());
    let expected = 20;
    for (let round = 0; round < 4; round++) {
      for (let n = 0; n < 2; n++) run.takeover.onCompared('b', peer.state.store.context);
      if (round === at) {
        expected -= peer.counts.get('n').value;
        peer.counts.delete('n');
      }
      run.counts.get('n').add(100);
      expected += 100;
      if (round === 1) expect(run.state.store.find(['counts', 'n'])!.entries.at(-1)!.value.length < 100).toBe(at > 0);
      run.state.merge(peer.state.encode());
      peer.state.merge(run.state.encode());
      for (const { sweep } of [run, peer]) sweep();
    }
    expect([run, peer].map(({ counts }) => counts.get('n').value)).toEqual([expected, expected]);
  },
);
