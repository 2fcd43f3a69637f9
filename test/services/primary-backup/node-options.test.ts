import { describe, expect, it } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { AsyncPrimaryBackupNode, PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { noopStateMachine, memoryNodeOptions } from '../../host/log/house-scenes.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { errorLike, KEY, startSynchronous } from './node-cluster.ts';
import { StoreLink } from './node-store.ts';

function optionsOf(ids = ['a', 'b']) {
  const time = new VirtualTime();
  const { store } = new StoreLink(memoryStore());
  const errors: unknown[] = [];
  const onError = (error: unknown): void => void errors.push(error);
  const own = { stateMachine: noopStateMachine, clock: time.clock, electionTimeoutMs: 100, store, key: KEY, onError };
  return { time, errors, options: { ...memoryNodeOptions(ids[0]!, ids), ...own } };
}

describe.each([
  ['PrimaryBackupNode', (options: object) => PrimaryBackupNode.open(options as never)],
  ['AsyncPrimaryBackupNode', (options: object) => AsyncPrimaryBackupNode.open(options as never)],
] as const)('%s.open', (_, open) => {
  it.each([
    ['key', undefined],
    ['key', ''],
    ['storeTimeoutMs', 0],
    ['minInSync', 0],
    ['minInSync', 3],
    ['maxLagMs', 39],
    ['failover', 'auto'],
  ])('refuses %s: %o', async (name, value) => {
    await expect(open({ ...optionsOf().options, [name]: value })).rejects.toMatchObject(
      errorLike('invalid-option', name),
    );
  });

  it.each([
    [{ fencing: 'none' }, 'may lose writes'],
    [{ linearizable: false }, 'is not linearizable'],
  ])('refuses a store with %o', async (caps, reason) => {
    const { options } = optionsOf();
    Object.assign(options.store.caps, caps);
    await expect(open(options)).rejects.toMatchObject(errorLike('no-fencing', `${reason}.*use another engine`));
  });

  it('refuses the journal of another protocol', async () => {
    const { options } = optionsOf();
    const { transport, journal, members, stateMachine, clock } = options;
    await (await RaftNode.open({ transport, journal, members, stateMachine, clock, group: 'log' })).close();
    const refused = errorLike('journal-mismatch', 'written by Raft, not by primary-backup');
    await expect(open({ ...options, group: 'log' })).rejects.toMatchObject(refused);
  });

  it.each(['a text', '{"format":2}'])('reports a malformed key without overwriting it (value: %s)', async (text) => {
    const { options, time, errors } = optionsOf(['a']);
    await options.store.put(KEY, text);
    await using node = await open(options);
    expect(await time.rejection(node.ready({ timeoutMs: 500 }))).toMatchObject(
      errorLike('not-ready', 'choose another key'),
    );
    expect(await time.rejection(node.promote({ force: true }))).toMatchObject(
      errorLike('not-promoted', 'choose another key'),
    );
    expect([(await options.store.get(KEY))!.text, errors]).toMatchObject([text, [{ code: 'malformed' }]]);
  });
});

describe('PrimaryBackupNode', () => {
  it.each([
    [{ acks: 0 }, 'use AsyncPrimaryBackupNode'],
    [{ acks: 2 }, 'at most 1, the number of backups'],
    [{ acks: 'majority' }, "'all', or a number"],
    [{ acks: 1, minInSync: 2 }, 'minInSync'],
  ])('refuses %o', async (more, message) => {
    const opening = PrimaryBackupNode.open({ ...optionsOf().options, ...(more as object) });
    await expect(opening).rejects.toMatchObject(errorLike('invalid-option', message));
  });

  it('stops using a store that turns out to lose writes', async () => {
    const { scene, cluster } = await startSynchronous();
    Object.assign(scene.link('b').store.caps, { fencing: 'none' });
    await cluster.stop('a');
    await cluster.run(500);
    expect([scene.node('b').status().role, scene.errors]).toMatchObject(['follower', [{ code: 'no-fencing' }]]);
  });

  it.each(['x', 'a'])(
    "does not overwrite a running cluster's key when bootstrapping a new cluster as %s",
    async (id) => {
      const { scene } = await startSynchronous();
      const before = await scene.record();
      const { options, time } = optionsOf([id]);
      await using node = await PrimaryBackupNode.open({ ...options, store: scene.store });
      const error = await time.rejection(node.ready({ timeoutMs: 500 }));
      expect(error).toMatchObject(errorLike('not-ready', 'no other cluster uses the key'));
      expect(await scene.record()).toEqual(before);
    },
  );
});
