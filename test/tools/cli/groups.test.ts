import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { openStoreReplica } from '../../../src/entries/coordination/embedded.ts';
import { QuorateError, systemClock } from '../../../src/entries/core.ts';
import { openJobsReplica } from '../../../src/entries/jobs/embedded.ts';
import { openReplica } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { memorySegmentFiles, openStreamsReplica } from '../../../src/entries/stream/embedded.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { announceGroup } from '../../../src/replication/state/cluster/groups.ts';
import { handleClusterRequest } from '../../../src/replication/state/cluster/service.ts';
import { openStateRequests } from '../../../src/replication/state/service.ts';
import { transactionState } from '../../../src/services/transaction/store/state.ts';
import { findGroup } from '../../../src/tools/cli/store/groups.ts';
import { promote } from '../../../src/tools/cli/store/promote.ts';
import { openFleet } from '../../../src/tools/cli/supervise/fleet.ts';
import { quorate } from './in-process.ts';

async function listen(id = 'a') {
  const transport = await openTcpTransport({ id, cluster: 'quorate', listen: { host: '127.0.0.1', port: 0 } });
  onTestFinished(() => transport.close());
  return { transport, members: { [id]: transport.address! } };
}

it('each command discovers the Raft group of its component', async () => {
  const place = { ...(await listen()), journal: new MemoryJournal() };
  const run = (line: string) => quorate(...line.split(' '), '--member', `a=${place.transport.address!}`);
  await using _store = await openStoreReplica({ ...place, group: 'settings' });
  await using sagas = await openReplica({ ...place, group: 'sagas', state: transactionState });
  expect(await run('cluster status')).toMatchObject({ code: 2, error: expect.stringMatching(/settings.*sagas/) });
  expect(await run('cluster promote a --group sagas')).toMatchObject({ code: 0, out: 'a leads\n' });
  expect(await run('transactions')).toMatchObject({ code: 0 });
  await sagas.close();
  expect((await run('cluster status')).out).toContain('0 keys');
  expect(await run('jobs')).toMatchObject({ code: 1, error: expect.stringMatching(/settings.*not the group jobs/) });
  expect(await run('kv list --group other')).toMatchObject({ code: 1, error: expect.stringContaining('settings') });
  await using _jobs = await openJobsReplica({ ...place, group: 'mails' });
  await using _streams = await openStreamsReplica({ ...place, group: 'sales', files: memorySegmentFiles() });
  for (const line of ['kv list', 'jobs', 'stream']) expect(await run(line)).toMatchObject({ code: 0 });
});

it('`findGroup` prefers the default Raft group, even if only one member runs that group', async () => {
  const all = await Promise.all(['a', 'b', 'c'].map(listen));
  const members = Object.fromEntries(all.flatMap((one) => Object.entries(one.members)));
  announceGroup(all[2]!.transport, { part: 'state', group: 'closed' }, systemClock)();
  for (const { transport } of all) announceGroup(transport, { part: 'state', group: 'shop' }, systemClock);
  expect(await findGroup({ members }, null)).toEqual({ part: 'state', group: 'shop' });
  announceGroup(all[2]!.transport, { part: 'state', group: 'raft' }, systemClock);
  expect(await findGroup({ members }, 'state')).toMatchObject({ group: 'raft' });
});

it('`openFleet` waits for the default store group even if another store group is already open', async () => {
  const place = { ...(await listen()), journal: new MemoryJournal() };
  await using _other = await openStoreReplica({ ...place, group: 'settings' });
  await using client = (await openFleet({ name: 'shop', host: 'one', members: place.members }, {} as never)).store;
  await using store = await openStoreReplica(place);
  await client.put('plan', 'new');
  expect(await store.get('plan')).toMatchObject({ text: 'new' });
});

describe('cluster promote', () => {
  /** Promotes `a` and returns the steps taken. `leader: null` makes the first status request time out. */
  async function stepsOf({ leader = 'b' as string | null, voter = true, force = false, isBackup = true, next = 'a' }) {
    const { transport, members } = await listen();
    const steps: string[] = [];
    const node = isBackup ? { promote: (given: { force: boolean }) => steps.push(given.force ? 'force' : 'take') } : {};
    openStateRequests(transport, 'shop', {
      handler: (body) => handleClusterRequest({ node } as never, body as never, undefined),
    });
    const cluster = {
      clusterStatus: vi.fn(async () => ({ leader, members: [{ id: 'b' }, { id: 'a', voter }] })),
      changeMembers: async ({ role }: { role: string }) => steps.push(role),
      transferLeadership: async (to: string) => (steps.push(`transfer to ${to}`), next),
    };
    if (leader === null) cluster.clusterStatus.mockRejectedValueOnce(new QuorateError('timeout', 'no leader'));
    await promote(cluster as never, { members, group: 'shop' }, { id: 'a', force });
    return steps;
  }

  it.each([
    [{ force: true }, ['transfer to a']],
    [{ voter: false }, ['voter', 'transfer to a']],
    [{ leader: null }, ['take']],
    [{ leader: null, force: true }, ['force']],
    [{ leader: 'a' }, ['transfer to a']],
    [{ leader: 'a', force: true }, ['force']],
    [{ leader: null, isBackup: false }, ['transfer to a']],
  ])('given %j, performs the steps %j', async (scene, steps) => {
    expect(await stepsOf(scene)).toEqual(steps);
  });

  it('fails if another member becomes the leader', async () => {
    await expect(stepsOf({ next: 'c' })).rejects.toMatchObject({ code: 'not-promoted' });
  });
});
