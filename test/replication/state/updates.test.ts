import { describe, expect, it, vi } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { plainCommand } from '../../../src/entries/host/sessions.ts';
import { defineState, map, openReplica, queue, type AnyState } from '../../../src/entries/state.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { withTimestamp } from '../../../src/replication/state/calls/stamp.ts';
import { encodeCall } from '../../../src/replication/state/command.ts';
import { EPOCH_START, encodePart } from '../../../src/replication/state/updates/update.ts';
import { budget } from '../../support/budget.ts';
import { ids, logs, StateCluster } from './cluster.ts';
import { collections, store } from './mixed-store.ts';
import { restoredFrom } from './state-log.ts';

describe.each(Object.entries(logs).slice(0, budget(1, 3)))('on %s', (_, options) => {
  it('a release that changes a command does not alter acknowledged writes', async () => {
    const strict = defineState(collections, { put: () => void JSON.parse('refused') }, store.queries);
    await using cluster = await openTestCluster(store, { ...options, onWarning() {} });
    await cluster.state.put('1A', 'ann');
    for (const id of ids) await cluster.crash(id).then(() => cluster.restart(id, strict));
    await expect(cluster.state.put('1B', 'ann')).rejects.toThrow('refused');
    for (const id of ids) expect(cluster.member(id).local.all()[0]).toEqual([['1A', 'ann']]);
  });

  it("all members agree on a command's random value, even after a restart", async () => {
    await using cluster = await openTestCluster(store, options);
    const drawn = await cluster.state.uuid('k');
    await cluster.crash('a');
    await cluster.restart('a');
    await cluster.catchUp();
    expect(ids.map((id) => cluster.member(id).local.get('k'))).toEqual([drawn, drawn, drawn]);
  });
});

it('a command runs once, on one member, and not again at a restart', async () => {
  const run = vi.fn(() => 1);
  await using cluster = await openTestCluster(defineState({}, { run }));
  await cluster.state.run();
  for (const id of ids) await cluster.crash(id).then(() => cluster.restart(id));
  expect(run).toHaveBeenCalledTimes(1);
});

it('a lone member serves commands even if its clock never advances', async () => {
  const parts = {
    transport: new MemoryNetwork().transport('a'),
    journal: new MemoryJournal(),
    clock: new VirtualClock(),
  };
  await using replica = await openReplica({ ...parts, members: { a: null }, state: store });
  expect(await replica.state.add()).toBe(1);
});

describe("a leader's uncommitted changes", () => {
  /** Partitions the leader after a few commands, and has it run two more. */
  async function withUncommittedChanges() {
    const cluster = await openTestCluster(store);
    for (const key of ['x', 'y', 'z']) await cluster.state.shuffle(key);
    const id = await cluster.leader();
    const leader = cluster.member(id);
    await leader.state.add();
    const committed = leader.local.all();
    cluster.isolate(id);
    const open = [leader.replica.state.shuffle('x')];
    await cluster.advance(10);
    open.push(leader.replica.state.shuffle('y'));
    for (const call of open) call.catch(() => {});
    await cluster.advance(10);
    return { cluster, leader, committed, open };
  }

  it('are hidden from queries', async () => {
    const { leader, committed } = await withUncommittedChanges();
    expect(leader.local.all()).toEqual(committed);
  });

  it('are left out of snapshots', async () => {
    const { cluster, leader, committed } = await withUncommittedChanges();
    await leader.snapshot();
    await cluster.crash(leader.id);
    expect((await cluster.restart(leader.id)).local.all()).toEqual(committed);
  });

  it.each([true, false])('are visible to later commands, and commit unchanged (query in between: %s)', async (asks) => {
    const { cluster, leader, open } = await withUncommittedChanges();
    if (asks) leader.local.all();
    const next = leader.replica.state.add();
    await cluster.advance(10);
    if (asks) leader.local.all();
    cluster.heal();
    expect(await cluster.run(Promise.all([...open, next]))).toEqual([undefined, undefined, 7]);
    await cluster.catchUp();
    for (const id of ids) expect(cluster.member(id).local.all()).toEqual(leader.local.all());
  });

  it('are rolled back after a leader change, and their commands rerun on the new leader', async () => {
    const { cluster, leader, open } = await withUncommittedChanges();
    await cluster.advance(5000);
    await cluster.state.shuffle('z');
    cluster.heal();
    await cluster.run(Promise.all(open));
    await cluster.catchUp();
    expect(leader.local.sum()).toBe(7);
    for (const id of ids) expect(cluster.member(id).local.all()).toEqual(leader.local.all());
  });
});

describe('a log of updates', () => {
  /**
   * Opens a lone member and adds 1 three times. Returns the member, one of its log entries, and helpers to forge more.
   */
  async function captureEntry() {
    const one = await openTestState(store);
    await one.state.add();
    const { node } = one.replica;
    const propose = vi.spyOn(node, 'propose');
    await one.state.add();
    const [entry] = propose.mock.lastCall!;
    const [epoch, sequence] = [entry[1]!, entry[2]!];
    const again = (change: object) =>
      encodePart({ epoch, sequence: sequence + 1, isLast: true, bytes: entry.subarray(3), ...change });
    await one.state.add();
    const next = (change: object) => again({ sequence: sequence + 2, ...change });
    return { one, entry, epoch, sequence, next, propose: (bytes: Uint8Array) => one.run(node.propose(bytes)) };
  }

  it('ignores a duplicated entry', async () => {
    const { one, entry, propose } = await captureEntry();
    await propose(entry);
    expect(one.local.sum()).toBe(3);
  });

  it('ignores an entry whose predecessor is missing', async () => {
    const { one, next, sequence, propose } = await captureEntry();
    await propose(next({ sequence: sequence + 3 }));
    expect(one.local.sum()).toBe(3);
  });

  it("ignores an entry from a previous primary's epoch", async () => {
    const { one, next, propose } = await captureEntry();
    await propose(EPOCH_START);
    await propose(next({ sequence: 1 }));
    expect(await one.state.add()).toBe(4);
  });

  it('ignores a truncated entry', async () => {
    const { one, entry, next, propose } = await captureEntry();
    for (let length = 0; length < 12; length++) await propose(next({ bytes: entry.subarray(3, 3 + length) }));
    await propose(next({ bytes: entry.subarray(3, -1) }));
    expect(await one.state.add()).toBe(4);
  });

  it('refuses a leftover call with `overloaded`', async () => {
    const { one, propose } = await captureEntry();
    const answer = await propose(withTimestamp(plainCommand(encodeCall({ name: 'add', args: [] })), 1));
    expect([answer, one.local.sum()]).toEqual([{ type: 'refused', code: 'overloaded' }, 3]);
  });
});

it.each(['$propose', '$run', '$slow'])('a client cannot send the member-only request %s', async (name) => {
  const cluster = await StateCluster.start(store);
  const client = cluster.client(store);
  await cluster.settled(client.state.add());
  const body = { $propose: EPOCH_START, $run: [], $slow: 1000 }[name];
  expect(await cluster.rejection(client.ask({ [name]: body }))).toMatchObject({ code: 'not-served' });
});

it.each([
  ['a small message limit', { maxMessageBytes: 20_000 }, { maxAppendBytes: 10_000, snapshotChunkBytes: 10_000 }],
  ['a small `maxUncommittedBytes`', {}, { maxUncommittedBytes: 300_000 }],
])('large changes replicate through a log with %s', async (_, transportOptions, nodeOptions) => {
  const cluster = new StateCluster<typeof store>();
  cluster.network = new MemoryNetwork({ clock: cluster.clock, codec: messagePackCodec() });
  for (const id of ids) await cluster.open(id, store, nodeOptions, cluster.network.transport(id, transportOptions));
  await cluster.settled(cluster.client(store).state.fill(100, 10_000));
  await cluster.until(() => ids.every((id) => cluster.replicas.get(id)!.local.filled() === 100));
});

it('a snapshot taken in the middle of a multi-part update includes the earlier parts', async () => {
  await using one = await openTestState(store);
  await one.state.add();
  const { node } = one.replica;
  const parts: Uint8Array[] = [];
  const propose = node.propose.bind(node);
  vi.spyOn(node, 'propose').mockImplementation((entry) =>
    parts.push(entry) === 1 ? propose(entry) : new Promise(() => {}),
  );
  one.replica.state.fill(3, 1_000_000).catch(() => {});
  await one.advance(10);
  await one.snapshot();
  const entries = parts.slice(1);
  const { machine } = await restoredFrom(one.replica.journal, store);
  machine.apply(entries.map((data, at) => ({ index: 1000 + at, data })));
  expect(machine.query({ name: 'filled', args: [] })).toEqual({ value: 3 });
});

describe('a command that stores a value too large to encode', () => {
  it('is rejected and rolled back, while concurrent commands are applied', async () => {
    const wide = defineState(
      collections,
      { ...store.commands, wide: ({ values, sum }) => values.set('k', Array(2 ** 20).fill(sum.add())) },
      store.queries,
    );
    await using cluster = await openTestCluster(wide);
    const ends = await Promise.allSettled([cluster.state.add(), cluster.state.wide(), cluster.state.add()]);
    expect(ends).toMatchObject([{ value: 1 }, { reason: { code: 'not-encodable' } }, { value: 2 }]);
    await cluster.catchUp();
    for (const id of ids) expect(cluster.member(id).local.all()).toEqual([[], [], [], 2]);
  });
});

describe('a collection that a release adds', () => {
  const next = defineState(
    { ...collections, notes: queue<string>() },
    { note: ({ notes }, text: string) => notes.push(text) },
    { notes: ({ notes }) => [...notes] },
  );

  it('is preserved, with a warning, by older releases and their snapshots', async () => {
    const log = vi.fn();
    await using first = await openTestState(next, { log });
    await first.state.note('kept');
    const older = await first.restart(store);
    await older.snapshot();
    expect(log).toHaveBeenCalledWith('warn', expect.stringMatching(/queue notes.*another state/), {
      code: 'unknown-collection',
    });
    expect(await (await older.restart(next)).state.notes()).toEqual(['kept']);
  });

  it('is rejected if it reuses the name of a collection of another kind', async () => {
    const cluster = new StateCluster<AnyState>();
    const alone = { members: { a: null }, log() {} };
    await cluster.settled((await cluster.open('a', next, alone)).state['note']!('kept'));
    await cluster.crash('a');
    const member = await cluster.open(
      'a',
      defineState({ notes: map() }, { touch() {} }, { size: ({ notes }) => notes.size }),
      alone,
    );
    for (const call of [() => member.state['touch']!(), () => member.state['size']!(), () => member.ready()]) {
      expect(await cluster.rejection(call())).toMatchObject({
        code: 'unknown-collection',
        message: expect.stringContaining('notes'),
      });
    }
  });
});

describe('a command that takes longer than an election timeout', () => {
  /**
   * Starts members on which `add` takes `ms`. A leader that runs it is briefly partitioned, to imitate a blocked
   * process.
   */
  async function slowBy(ms: number, onError: (error: unknown) => void) {
    const cluster = new StateCluster<typeof store>();
    for (const id of ids) {
      let lateMs = 0;
      const { clock: time, network } = cluster;
      const clock = { now: () => time.now() + lateMs, wall: () => time.wall() + lateMs, after: time.after.bind(time) };
      const others = ids.filter((other) => other !== id);
      const add: typeof store.commands.add = ({ sum }) => {
        lateMs += ms;
        if (cluster.leader?.transport.id !== id) return sum.add();
        for (const other of others) network.disconnect(id, other);
        time.after(3000, () => others.forEach((other) => network.connect(id, other)));
        return sum.add();
      };
      await cluster.open(id, defineState(collections, { ...store.commands, add }, store.queries), { clock, onError });
    }
    return cluster;
  }

  it('eventually completes by running on a follower', async () => {
    const cluster = await slowBy(200, () => {});
    expect(await cluster.settled(cluster.client(store).state.add())).toBe(1);
  });

  it('is reported as `too-slow` if it takes five seconds', async () => {
    const onError = vi.fn();
    const cluster = await slowBy(5000, onError);
    await cluster.settled(
      cluster
        .client(store)
        .state.add()
        .catch(() => {}),
    );
    expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'too-slow' }));
  });
});

it.each(ids)('`stop()` lets the in-flight commands of %s finish', async (id) => {
  await using cluster = await openTestCluster(store);
  cluster.disturb({ maxDelayMs: 20 });
  const calls = Array.from({ length: 5 }, () => cluster.member(id).replica.state.add());
  await cluster.stop(id);
  expect((await Promise.all(calls)).sort()).toEqual([1, 2, 3, 4, 5]);
});
