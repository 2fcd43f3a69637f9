import { describe, expect, it, vi } from 'vitest';
import { defineState, map, type AnyState, type VersionOptions } from '../../../src/entries/state.ts';
import { openTestCluster, openTestState } from '../../../src/entries/state/testing.ts';
import { UpdateSender } from '../../../src/replication/state/updates/outbox.ts';
import { Versions } from '../../../src/replication/state/versions.ts';
import { budget, seedsFor } from '../../support/budget.ts';
import { ids, logs, StateCluster } from './cluster.ts';
import { stateV1, type collections } from './versions-setup.ts';
import { dataVersions, deploy, migrations, stateV2, stateV2With, type Cluster } from './versions-setup.ts';

const { send } = UpdateSender.prototype;

const broken = stateV2With({
  migrate(...given) {
    migrations.migrate!(...given);
    throw new Error(`a slip:${'\u{1f600}'.repeat(300)}`); // truncation splits a surrogate pair
  },
});

/** Each member and a client book a seat and read it. */
async function expectService(cluster: Cluster): Promise<void> {
  for (const { state } of [cluster, ...ids.map((id) => cluster.member(id))]) {
    const user = crypto.randomUUID();
    await state.book('2A', user);
    expect([await state.ownerOf('2A'), await state.ownerOf('1A')]).toEqual([user, 'ann']);
  }
}

async function booked(options = {}): Promise<Cluster> {
  const cluster = await openTestCluster(stateV1, options);
  await cluster.state.book('1A', 'ann');
  return cluster;
}

describe.each(Object.entries(logs).slice(0, budget(1, 3)))('a release with a new version, on %s', (_, options) => {
  it.each(seedsFor(1, 10))('migrates and reverts with the majority, without downtime (seed %i)', async (seed) => {
    const onError = vi.fn();
    await using cluster = await booked({ ...options, seed, onError });
    const seen: string[] = [];
    for (const definition of [stateV2, stateV1]) {
      for (const id of ids) {
        await deploy(cluster, id, definition);
        await expectService(cluster);
        seen.push(dataVersions(cluster));
      }
    }
    expect(seen).toEqual(['1,1,1', '2,2,2', '2,2,2', '2,2,2', '1,1,1', '1,1,1']);
    expect([await cluster.state.migrations(), onError.mock.calls]).toEqual([1, []]);
  });
});

it('queries do not see an uncommitted revert', async () => {
  const cluster = await StateCluster.start<AnyState>(stateV2);
  await cluster.settled(cluster.client(stateV2).state['book']!('1A', 'ann'));
  const last = cluster.replicas.get('c')!;
  const seen = new Set<unknown>();
  const revert = vi.spyOn(UpdateSender.prototype, 'send').mockImplementation(function (this: UpdateSender) {
    if (last.status().state.dataVersion === 2) seen.add(last.local['ownerOf']!('1A'));
    send.call(this);
  });
  for (const id of ['a', 'b']) {
    await cluster.crash(id);
    await cluster.open(id, stateV1);
    await cluster.clock.run(5000);
  }
  revert.mockRestore();
  expect([last.status().state.dataVersion, ...seen]).toEqual([1, 'ann']);
});

it('an uncommitted revert causes no warning about the undeclared collection that it fills', async () => {
  const log = vi.fn();
  const revert = vi.fn((_, __, collection) => collection('guests', map()).set('1A', 'ann'));
  const newer = stateV2With({ revert });
  const cluster = new StateCluster<AnyState>();
  const members = { a: null, b: null, c: null, d: null, e: null };
  for (const id of Object.keys(members)) await cluster.open(id, newer, { members, log });
  await cluster.settled(cluster.client(newer).state['book']!('1A', 'ann'));
  const { node, transport } = cluster.leader!;
  const propose = node.propose.bind(node);
  const held: (() => void)[] = [];
  vi.spyOn(node, 'propose').mockImplementation(async (...args) => {
    await new Promise<void>((release) => held.push(release));
    return propose(...args);
  });
  for (const id of Object.keys(members).filter((member) => member !== transport.id)) {
    await cluster.crash(id);
    await cluster.open(id, stateV1, { members });
  }
  await cluster.until(() => held.length === 4);

  // Three announcements of version 1 start the revert. The fourth makes the leader check its collections.
  for (const release of held.splice(0, 3)) release();
  await cluster.until(() => revert.mock.calls.length > 0);
  held.shift()!();
  await cluster.clock.run(100);
  expect(log.mock.calls.filter(([level]) => level === 'warn')).toEqual([]);
});

describe('a failing migration', () => {
  it('is rolled back and reported, and the old members keep serving', async () => {
    const onError = vi.fn();
    await using cluster = await booked({ onError });
    for (const id of ['a', 'b']) await deploy(cluster, id, broken).catch(() => {});
    await expectService(cluster);
    expect([dataVersions(cluster), await cluster.state.migrations()]).toEqual(['1,1,1', 0]);
    const failure = {
      code: 'migration-failed',
      message: expect.stringContaining('migrate from version 1 to 2 failed: a slip'),
    };
    expect(onError).toHaveBeenCalledWith(expect.objectContaining(failure));
  });

  it('keeps a second upgraded member from becoming ready until the migration is fixed', async () => {
    await using cluster = await booked({ onError() {} });
    await deploy(cluster, 'a', broken);
    for (let start = 0; start < 3; start++)
      await expect(deploy(cluster, 'b', broken)).rejects.toMatchObject({ code: 'migration-failed' });
    await deploy(cluster, 'b', stateV2);
    await expectService(cluster);
    expect(dataVersions(cluster)).toBe('2,2,2');
  });

  it('rejects `ready()` and calls if no member can serve, until a fixed release is deployed', async () => {
    const cluster = new StateCluster<AnyState>();
    const open = async (state: AnyState) => {
      if (cluster.replicas.has('a')) await cluster.crash('a');
      return cluster.open('a', state, { members: { a: null }, onError() {} });
    };
    await cluster.settled((await open(stateV1)).state['book']!('1A', 'ann'));
    const member = await open(broken);
    for (const call of [
      () => member.ready(),
      () => member.state['book']!('1B', 'bob'),
      () => member.state['ownerOf']!('1A'),
    ]) {
      expect(await cluster.rejection(call())).toMatchObject({ code: 'migration-failed', outcome: 'failed' });
    }
    expect(member.status().problems).toMatchObject([{ reason: 'version-differs' }]);
    const corrected = await open(stateV2);
    await cluster.settled(corrected.ready());
    expect(corrected.local['ownerOf']!('1A')).toBe('ann');
  });

  it.each<[string, VersionOptions<typeof collections>, string]>([
    ['leaves data in a collection whose kind changes', {}, 'it left data in the map seats'],
    ['is async', { migrate: (async () => {}) as never }, 'migrate is async'],
  ])('is reported to `onError` if it %s', async (_, options, message) => {
    const onError = vi.fn();
    await using one = await openTestState(stateV1, { onError });
    await one.state.book('1A', 'ann');
    await one.restart(stateV2With(options)).catch(() => {});
    expect(onError).toHaveBeenCalledWith(expect.objectContaining({ message: expect.stringContaining(message) }));
  });
});

it('an older release rejects `ready()` and leaves the data intact if no member can revert it', async () => {
  const [cluster, onError] = [await StateCluster.start<AnyState>(stateV2With({})), vi.fn()];
  await cluster.settled(cluster.client(stateV2).state['book']!('1A', 'ann'));
  const refusal = {
    code: 'version-differs',
    message: expect.stringContaining('the data has version 2, and the program of'),
  };
  for (const id of ids) {
    await cluster.crash(id);
    expect(await cluster.rejection((await cluster.open(id, stateV1, { onError })).ready())).toMatchObject(refusal);
  }
  await cluster.clock.run(2000);
  expect(onError.mock.calls).toMatchObject(ids.map(() => [refusal]));
  expect(await cluster.rejection(cluster.client(stateV1).state['book']!('1A', 'bob'))).toMatchObject(refusal);
  await cluster.crash('a');
  await cluster.settled((await cluster.open('a', stateV2, { revertTo: 1 })).ready());
  expect(await cluster.settled(cluster.client(stateV1).state['ownerOf']!('1A'))).toBe('ann');
});

it.each([['a'], ['a', 'b']])(
  '`revertTo` reverts the data in a cluster too small for a rolling rollback: %s %s',
  async (...all) => {
    const cluster = new StateCluster<AnyState>();
    const members = Object.fromEntries(all.map((id) => [id, null]));
    const deployAll = async (state: AnyState, options = {}) => {
      for (const id of all) {
        if (cluster.replicas.has(id)) await cluster.crash(id);
        await cluster.open(id, state, { members, ...options });
      }
      for (const replica of cluster.replicas.values()) await cluster.settled(replica.ready());
      await cluster.clock.run(2000);
      return cluster.replicas.get('a')!;
    };
    await cluster.settled((await deployAll(stateV2)).state['book']!('1A', 'ann'));
    expect((await deployAll(stateV2, { revertTo: 1 })).status().state.dataVersion).toBe(1);
    expect((await deployAll(stateV1)).local['ownerOf']!('1A')).toBe('ann');
  },
);

it.each([
  ['is not older than the version of the state', stateV2, 2],
  ['is set for a state without a `revert` function', stateV2With({}), 1],
])('opening a member fails if `revertTo` %s', async (_, state, revertTo) => {
  await expect(new StateCluster<AnyState>().open('a', state, { revertTo })).rejects.toMatchObject({
    option: 'revertTo',
  });
});

it("a new cluster starts at its state's version without migrating", async () => {
  await using one = await openTestState(stateV2);
  expect([await one.state.migrations(), one.replica.status().state.dataVersion]).toEqual([0, 2]);
});

it("`migrate` receives the data's version when releases were skipped", async () => {
  const migrate = vi.fn();
  await using one = await openTestState(defineState({}, {}, {}, { version: 2 }));
  await one.restart(defineState({}, {}, {}, { version: 5, migrate }));
  expect(migrate.mock.calls).toEqual([[expect.anything(), 2, expect.any(Function)]]);
});

it('a migration that overwrites an entry preserves its expiry', async () => {
  await using one = await openTestState(stateV1);
  await one.state.book('1A', 'ann', 60_000);
  const next = await one.restart(
    defineState(stateV1.collections, stateV1.commands, stateV1.queries, {
      version: 2,
      migrate: ({ seats }) => seats.set('1A', 'ANN'),
    }),
  );
  expect(await next.state.ownerOf('1A')).toBe('ANN');
  await next.advance(60_000);
  expect(await next.state.ownerOf('1A')).toBeUndefined();
});

it.each<[string, object]>([
  ['version', { version: 0 }],
  ['version', { migrate() {} }],
  ['revert', { version: 2, revert: 1 }],
  ['a key of options', { version: 2, migration() {} }],
])('`defineState` reports %s as invalid in %j', (option, options) => {
  expect(() => defineState({}, {}, {}, options)).toThrow(expect.objectContaining({ code: 'invalid-option', option }));
});

describe('a version 1 member whose peer can revert the data from version 2', () => {
  const versionsWith = (failure: string | null) => {
    const other = { version: 2, wanted: 1, reverts: true, failure, origin: null };
    return new Versions({
      id: 'a',
      definition: { version: 1 },
      machine: { contents: { chain: { version: 2 } }, programs: { factsOf: () => other } },
      peers: { voters: ['a', 'b'], all: ['a', 'b'] },
    } as never);
  };

  it.each([
    ['waits for the peer to revert', null, ['b'], false],
    ["is stuck if the peer's revert has failed", 'it threw', [], true],
  ])('%s', (_, failure, migrating, isStuck) => {
    const versions = versionsWith(failure);
    expect([versions.migrating, versions.isStuck]).toEqual([migrating, isStuck]);
  });
});

it('a migration that moves a map waits until its expired entries are deleted', async () => {
  await using cluster = await booked({ members: 1 });
  await Promise.all(Array.from({ length: 400 }, (_, at) => cluster.state.book(`${at}`, 'bob', 5000)));
  await cluster.crash('a');
  await cluster.advance(5000);
  const { state } = await cluster.restart('a', stateV2);
  expect([await state.migrations(), await state.ownerOf('399')]).toEqual([1, undefined]);
});
