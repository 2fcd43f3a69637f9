import { describe, expect, it } from 'vitest';
import { CLUSTER_ID_KEY } from '../../../src/host/log/cluster-id.ts';
import { errorLike, KEY, startWithStaleSurvivor, startSynchronous } from './node-cluster.ts';
import { Cluster, HEARTBEAT, TIMEOUT } from './script.ts';

const AUTOMATIC = { failover: 'automatic' } as const;

describe('a primary on an old copy of its journal', () => {
  function restartedOnOldCopy(options = {}): Cluster {
    const cluster = Cluster.withPrimary('ab', options);
    const old = cluster.disk('a');
    cluster.propose('a');
    cluster.advance(HEARTBEAT);
    cluster.start('a', old);
    return cluster;
  }

  it.each([{}, AUTOMATIC, { acks: 0 }])(
    'is not promoted while a backup has a committed entry that it lacks: %o',
    (options) => {
      const cluster = restartedOnOldCopy(options);
      cluster.withoutStore.add('b');
      cluster.advance(10 * TIMEOUT);
      expect([cluster.promote('a'), cluster.record.epoch]).toEqual(['behind', 2]);
    },
  );

  it('still needs `force` after the backup with the newer log has stopped', () => {
    const cluster = restartedOnOldCopy();
    cluster.advance(3 * TIMEOUT);
    cluster.stop('b');
    expect([cluster.promote('a'), cluster.promote('a', true)]).toEqual(['behind', 'promoted']);
  });

  it("does not lead if the backup's poll reply arrives during the epoch claim", () => {
    const cluster = restartedOnOldCopy();
    cluster.lose = ({ message }) => message.type === 'pollReply';
    cluster.intercept = ({ type }) => (type === 'writeRecord' ? null : undefined);
    cluster.until(() => cluster.writes.length > 0);
    cluster.receive('a', 'b', cluster.sent('b', 'pollReply').at(-1)!);
    cluster.command('a', cluster.register.run(cluster.writes[0]!));
    expect(cluster.primaries).toBe('');
  });

  it('names the member to promote, and can lead again once it has caught up', async () => {
    const { scene, cluster } = await startSynchronous({ failover: 'manual' });
    const journal = await scene.copyOf('a');
    await scene.write('a', 'one', 'two', 'three');
    await cluster.stop('a');
    await cluster.start('a', { journal });
    expect(await cluster.failure(scene.node('a').ready({ timeoutMs: 800 }))).toMatchObject(
      errorLike('not-ready', 'b has a more recent log than a: .* is committed.*let b take over'),
    );
    await cluster.settled(scene.node('b').promote());
    await cluster.settled(scene.node('b').transferLeadership('a'));
    await scene.untilHas('a', ['one', 'two', 'three']);
  });
});

describe('a rolled-back epoch record', () => {
  it('blocks the promotion of backups that saw the newer record until all members are running', () => {
    const cluster = Cluster.withPrimary('abc', AUTOMATIC);
    const old = cluster.record;
    cluster.stop('b', 'c');
    cluster.until(cluster.propose('a'));
    cluster.stop('a');
    for (const id of 'bc') cluster.start(id);
    cluster.register.put(old);
    cluster.advance(10 * TIMEOUT);
    expect(cluster.promote('b')).toBe('noRecord');
    cluster.start('a');
    cluster.advance(10 * TIMEOUT);
    expect([cluster.primaries, cluster.epochs('b')]).toEqual(['a', [1, 2, 2, 3]]);
  });

  it('allows failovers again once the primary has repaired it', () => {
    const cluster = Cluster.withPrimary('abc');
    const old = cluster.record;
    cluster.stop('c');
    cluster.advance(3 * TIMEOUT);
    cluster.register.put(old);
    cluster.withoutStore.add('a');
    cluster.advance(TIMEOUT);
    cluster.heal();
    cluster.advance(TIMEOUT);
    cluster.stop('a');
    expect(cluster.promote('b')).toBe('promoted');
  });

  it('is detected after a restart, because the journal has a commit from a later epoch', async () => {
    const { scene, cluster } = await startSynchronous();
    const old = await scene.store.get(KEY);
    await cluster.settled(scene.node('a').transferLeadership('b'));
    await scene.write('b', 'one', 'two', 'three');
    for (const id of 'ab') await cluster.stop(id);
    await scene.store.put(KEY, old!.text);
    await cluster.start('a');
    expect(await cluster.failure(scene.node('a').ready({ timeoutMs: 800 }))).toMatchObject(
      errorLike('not-ready', 'the store has lost writes.*epoch 2.*start all members'),
    );
  });

  it.each([0, 1])(
    'makes a former primary with unreplicated commits fail with `journal-diverged` (%i restarts)',
    async (restarts) => {
      const { scene, cluster } = await startSynchronous();
      const old = await scene.store.get(KEY);
      await cluster.stop('b');
      if (restarts > 0) await cluster.stop('a').then(() => cluster.start('a'));
      await scene.untilLeads('a', ['a']);
      await scene.write('a', 'one', 'two', 'three');
      const { lastIndex } = scene.node('a').status();
      await cluster.stop('a');
      await scene.store.put(KEY, old!.text);
      await cluster.start('b');
      await scene.untilLeads('b', ['b']);
      await scene.write('b', 'four', 'five', 'six', 'seven');
      await cluster.start('a');
      await cluster.run(300);
      expect([scene.errors, scene.node('a').status().lastIndex]).toMatchObject([
        [{ code: 'journal-diverged' }],
        lastIndex,
      ]);
    },
  );
});

it('a backup does not mix the entries of two primaries that got the same epoch', async () => {
  const { scene, cluster } = await startSynchronous({ ids: ['a', 'b', 'c'] });
  const old = await scene.store.get(KEY);
  await cluster.stop('c');
  await cluster.settled(scene.node('a').transferLeadership('b'));
  await scene.write('b', 'one');
  for (const id of 'ab') await cluster.stop(id);
  await scene.store.put(KEY, old!.text);
  await cluster.start('c');
  await scene.untilLeads('c', ['c']);
  await scene.write('c', 'two', 'three');
  await cluster.start('a');
  await cluster.run(100);
  expect([scene.errors, scene.lines('a')]).toMatchObject([[{ code: 'journal-diverged' }], []]);
});

describe('a member restarted after a forced promotion', () => {
  it('drops the abandoned commits even if the store responds later than the primary', async () => {
    const { scene, cluster } = await startWithStaleSurvivor();
    await cluster.settled(scene.node('b').promote({ force: true }));
    await scene.write('b', 'three');
    const slowStore = Promise.withResolvers<void>();
    scene.link('a').delay = slowStore.promise;
    await cluster.start('a');
    await cluster.run(50);
    slowStore.resolve();
    await scene.untilHas('a', ['one', 'three']);
  });

  it('drops the abandoned commits even if it read the record before the promotion', async () => {
    const { scene, cluster } = await startWithStaleSurvivor();
    await cluster.start('a');
    await cluster.settled(scene.node('b').promote({ force: true }));
    await scene.write('b', 'three');
    await scene.untilHas('a', ['one', 'three']);
  });

  it('keeps the abandoned commits and fails if it cannot read the record', async () => {
    const { scene, cluster } = await startWithStaleSurvivor();
    await cluster.settled(scene.node('b').promote({ force: true }));
    scene.link('a').fault = 'silent';
    await cluster.start('a');
    await cluster.run(400);
    expect(scene.errors).toMatchObject([{ code: 'timeout' }, { code: 'journal-diverged' }]);
  });
});

it('the record of another cluster with the same members is reported, and never replaced', async () => {
  const other = await (await startSynchronous()).scene.record();
  const { scene, cluster } = await startSynchronous();
  const own = await scene.record();
  await cluster.settled(scene.node('a').transferLeadership('b'));
  await scene.store.put(KEY, JSON.stringify(other));
  await cluster.run(200);
  await scene.write('b', 'one');
  await cluster.stop('b');
  const bothIds = `cluster ${other.cluster}, and . to the cluster ${own.cluster}`;
  expect(await cluster.failure(scene.node('a').promote({ force: true }))).toMatchObject(
    errorLike('not-promoted', `${bothIds}.*its own key`),
  );
  expect(scene.errors).toMatchObject([errorLike('wrong-cluster', bothIds), errorLike('wrong-cluster', bothIds)]);
  expect(await scene.record()).toEqual(other);
});

it.each([
  ['final', '10', undefined, '00000000000a'],
  ['proposed', '-10', undefined, undefined],
  ['proposed, and in the record', '-10', '00000000000a', '00000000000a'],
  ['missing, as in an old backup', '0', '00000000000a', undefined],
])(
  'an epoch claim includes the cluster id only if the id can no longer change (id is %s)',
  (_, note, before, after) => {
    const cluster = Cluster.withPrimary('ab');
    cluster.stop('a');
    cluster.register.put({ ...cluster.record, cluster: before });
    cluster.state('b').acquaintances[CLUSTER_ID_KEY] = note;
    cluster.promote('b');
    expect(cluster.writes[0]!.record.cluster).toBe(after);
  },
);
