import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.js';
import { counter, defineState, map, openClient, orderedMap, queue } from '../../../src/entries/state.js';
import { Effects } from '../../../src/replication/state/calls/comparison.js';
import { announcement, Programs } from '../../../src/replication/state/programs.js';
import { CountingClock } from '../../io/driver/counting-clock.js';
import { intercept } from '../../io/requests/intercept.js';
import { FEW_HEARTBEATS, ids, StateCluster } from './cluster.js';
import { StateLog } from './state-log.js';

const adds = defineState(
  { adds: counter() },
  { add: ({ adds }, ..._: unknown[]) => adds.add() },
  { adds: ({ adds }) => adds.value },
);

describe('a client', () => {
  it('opens its session for as long as a command waits for it, and no longer', async () => {
    const cluster = new StateCluster<typeof adds>();
    const timers = new CountingClock(cluster.clock);
    const client = cluster.client(adds, { clock: timers });
    const giveUp = (): Promise<unknown> => {
      const controller = new AbortController();
      cluster.clock.after(100, () => controller.abort('enough'));
      return cluster.rejection(client.with({ signal: controller.signal }).add());
    };
    expect(await giveUp()).toBe('enough');
    const timersBefore = timers.total;
    await cluster.clock.run(5000);
    expect(timers.total).toBe(timersBefore);
    const patient = client.state.add();
    await giveUp();
    for (const id of ids) await cluster.open(id, adds);
    expect(await cluster.settled(patient)).toBe(1);
  });

  it('refuses wrong calls before it sends them, and all calls after it was closed', async () => {
    const client = new StateCluster<typeof adds>().client(adds);
    expect(() => client.with({ reads: 'stale' as never })).toThrow("'linearizable' or 'local'");
    await expect(client.state.add(...new Array<number>(256).fill(0))).rejects.toThrow('256 arguments');
    await client.close();
    await expect(client.state.add()).rejects.toMatchObject({ code: 'closed', outcome: 'failed' });
  });

  it('frees its channel when it cannot be opened', async () => {
    const transport = new StateCluster().network.transport('client');
    expect(() => openClient({ transport, members: [], state: adds })).toThrow('at least one member');
    await openClient({ transport, members: ['a'], state: adds }).close();
  });

  it('does not send a command again in a new session, when its answer was lost and its session has expired', async () => {
    const cluster = await StateCluster.start(adds, FEW_HEARTBEATS);
    const transport = cluster.network.transport('cut-off');
    const [client, leader] = [cluster.client(adds, { transport, callTimeoutMs: 2 ** 30 }), cluster.leader!];
    await cluster.settled(client.state.add());
    intercept(leader.transport, 'raft/calls', (to, _, send) => (to === transport.id && !isHealed ? null : send()));
    let isHealed = false;
    const lost = client.state.add();
    await cluster.until(() => leader.local.adds() === 2);
    for (const id of ids) cluster.network.disconnect(id, transport.id);
    await cluster.until(() => leader.status().sessions.sessions === ids.length + 1);
    await cluster.clock.run(700_000);
    expect(leader.status().sessions.sessions).toBe(ids.length);
    isHealed = true;
    for (const id of ids) cluster.network.connect(id, transport.id);
    expect(await cluster.rejection(lost)).toMatchObject({ code: 'session-expired', outcome: 'unknown' });
    expect(await cluster.settled(client.state.add())).toBe(3);
  });
});

describe('a member', () => {
  it('calls onApplied when it catches up by a snapshot that no entry follows', async () => {
    const cluster = new StateCluster<typeof adds>();
    for (const id of ids) await cluster.open(id, adds, { trailingEntries: 0, maxTrailingEntries: 0 });
    await cluster.clock.run(8000);
    const leader = cluster.leader!;
    const late = [...cluster.replicas.values()].find((replica) => replica !== leader)!;
    for (const id of ids) if (id !== late.transport.id) cluster.network.disconnect(id, late.transport.id);
    for (let i = 0; i < 3; i++) await cluster.settled(leader.state.add());
    await cluster.settled(leader.node.snapshot());
    const [seen, installed] = [[] as number[], vi.fn()];
    late.onApplied(() => void seen.push(late.local.adds()));
    late.node.on('installed', installed);
    for (const id of ids) if (id !== late.transport.id) cluster.network.connect(id, late.transport.id);
    await cluster.until(() => installed.mock.calls.length > 0);
    expect(seen).toEqual([3]);
  });

  it('refuses other requests than calls, without onRequest', async () => {
    const cluster = await StateCluster.start(adds);
    expect(await cluster.rejection(cluster.client(adds).ask('anything'))).toMatchObject({ code: 'malformed' });
  });

  it('reports nothing while leaders come and go, and reports upkeep that fails for another reason', async () => {
    const [cluster, onError] = [new StateCluster<typeof adds>(), vi.fn()];
    for (const id of ids) await cluster.open(id, adds, { onError });
    await cluster.until(() => cluster.leader !== undefined);
    await cluster.crash(cluster.leader!.transport.id);
    await cluster.clock.run(5000);
    expect(onError).not.toHaveBeenCalled();
    const alone = await cluster.open('z', adds, { onError, members: { z: null } });
    vi.spyOn(alone.node, 'propose').mockRejectedValue(new QuorateError('too-large', 'no'));
    await cluster.clock.run(1000);
    expect(onError).toHaveBeenCalledWith(expect.objectContaining({ code: 'too-large' }));
  });
});

describe('all kinds of collections', () => {
  const state = defineState(
    { plain: map<string | number>(), ordered: orderedMap<string | number>(), line: queue(), sum: counter() },
    {
      put({ plain, ordered, line, sum }, key: string | number, value: unknown, thenThrow = false) {
        plain.set(key, value);
        ordered.set(key, value);
        line.push(value);
        sum.add(-1);
        if (thenThrow) throw new Error('taken back');
      },
      drop({ plain, ordered, line }, key: string | number, thenThrow = false) {
        const found = [ordered.has(key), plain.delete(key), ordered.delete(key), line.shift() !== undefined];
        if (thenThrow) throw new Error('taken back');
        return found;
      },
    },
    {
      all: (all) => [
        [...all.plain.entries()],
        [...all.ordered.entries()],
        [...all.ordered.values()],
        [...all.line],
        all.sum.value,
      ],
    },
  );
  const odd = [null, false, 0, '', '\u{1f600}\0', -1.5, 2 ** 53 - 1, new Uint8Array(0), [[], {}], 'x'.repeat(70_000)];
  const keys = ['', 0, '0', -1.5, '__proto__', 'constructor', 'ü', '\u{1f600}', 2 ** 40, 'k'];

  it.each([{}, { onWarning: vi.fn() }])('are as before after a command that throws, with %j', (options) => {
    const log = new StateLog(state, options);
    expect(log.call('drop', 'k')).toEqual([false, false, false, false]);
    for (const key of ['a', 'b', 'c']) log.call('put', key, null);
    const before = log.query('all');
    log.all(['put', 'new', 1, true], ['put', 'b', 1, true], ['drop', 'a', true], ['drop', 'b', true]);
    expect(log.query('all')).toEqual(before);
    expect(log.call('drop', 'a')).toEqual([true, true, true, true]);
    expect(options.onWarning ?? vi.fn()).not.toHaveBeenCalledWith(
      expect.objectContaining({ code: 'not-deterministic' }),
    );
  });

  it('are restored with odd keys and values, from many blocks, and a second time', async () => {
    const log = new StateLog(state);
    keys.forEach((key, i) => log.call('put', key, odd[i]));
    for (let i = 0; i < 300; i++) log.call('put', `key ${i}`, 'y'.repeat(500));
    log.call('drop', 'key 7');
    const restored = await (await log.restored()).restored();
    for (const one of [log, restored]) one.all(['put', 'last', 1], ['drop', 0]);
    expect(JSON.stringify(restored.query('all'))).toBe(JSON.stringify(log.query('all')));
  });
});

it.each<[string, object, object, object]>([
  ['a collection, such as map()', { values: new Map() }, {}, {}],
  ['not then or context', { context: map() }, {}, {}],
  ['not then or context', {}, {}, { then() {} }],
  ['1 to 64 letters', {}, { $program() {} }, {}],
  ['1 to 64 letters', {}, { ['x'.repeat(65)]() {} }, {}],
  ['a function', {}, { put: 1 }, {}],
  ['different from all command names', {}, { both() {} }, { both() {} }],
])('defineState refuses a definition and asks for: %s', (allowed, collections, commands, queries) => {
  expect(() => defineState(collections as never, commands as never, queries as never)).toThrow(allowed);
});

it('announcements of programs count for 256 members at most, and those go on counting', () => {
  const programs = new Programs({}, false);
  programs.announce(announcement(7 as never, ['add']));
  for (let i = 0; i < 300; i++) programs.announce(announcement(`m${i}`, ['add']));
  programs.announce(announcement('m0', []));
  expect([programs.members.length, programs.members[0]]).toEqual([256, 'm0']);
  expect(programs.refusalOf('add')).toMatchObject({ code: 'command-unavailable' });
});

it('the newest 1000 effects are kept for comparing, and an answer that is not a list differs in nothing', () => {
  const effects = new Effects();
  for (let index = 1; index <= 1001; index++) effects.note(index, 'add', Uint8Array.of(1));
  expect([effects.all.length, effects.all[0]![0], effects.firstDifferingFrom(null)]).toEqual([1000, 2, undefined]);
});
