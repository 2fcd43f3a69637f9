import { expect, it, onTestFinished, vi } from 'vitest';
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Reporter } from '../../../src/core/report.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { readyAsVoter } from '../../../src/host/cluster/joining.ts';
import { checkClusterName, removeOldIncarnation } from '../../../src/replication/state/node/rejoin.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

/** Sets up member b with a journal in which another group has entries at `indexes`, next to an unrelated user file. */
async function rejoiningMember(problem: object, indexes = [1]) {
  const directory = await mkdtemp(join(tmpdir(), 'quorate-rejoin-'));
  const journal = await openFileJournal({ directory, cluster: 'one', node: 'b' });
  onTestFinished(async () => {
    await journal.close();
    await rm(directory, { recursive: true });
  });
  await journal.append([
    { group: 'raft', index: 1, data: Uint8Array.of(1) },
    ...indexes.map((index) => ({ group: 'other', index, data: Uint8Array.of(1) })),
  ]);
  await writeFile(join(directory, 'notes.txt'), '');
  const problems = [{ member: 'c', reason: 'unreachable' }, problem];
  const cluster = { clusterStatus: vi.fn(async () => ({ members: [{ id: 'b' }], problems })), changeMembers: vi.fn() };
  const clock = { now: () => 0, after: (_: number, due: () => void) => (queueMicrotask(due), () => {}) };
  return { member: { id: 'b', cluster, clock } as never, cluster, journal, directory };
}
const gone = { member: 'b', reason: 'unreachable' };

it('`removeOldIncarnation` removes the member and deletes its journal, but no other files', async () => {
  const { member, cluster, journal, directory } = await rejoiningMember(gone);
  await removeOldIncarnation(member, journal);
  expect(cluster.changeMembers).toHaveBeenCalledExactlyOnceWith({ type: 'remove', member: 'b' });
  expect(await readdir(directory)).toEqual(['notes.txt']);
});

it.each([
  ['still running', { member: 'b', reason: 'clock-differs' }, [1]],
  ['another group', gone, [1, 2]],
])('`removeOldIncarnation` rejects with "%s" without changing the membership', async (message, problem, indexes) => {
  const { member, cluster, journal } = await rejoiningMember(problem, indexes);
  await expect(removeOldIncarnation(member, journal)).rejects.toThrow(message);
  expect(cluster.changeMembers).not.toHaveBeenCalled();
});

it('a rejoining member needs the cluster at startup only if it has no journal', async () => {
  const { member, cluster, directory } = await rejoiningMember(gone);
  cluster.clusterStatus.mockRejectedValue(new Error('down'));
  await checkClusterName(member, directory);
  await expect(checkClusterName(member, join(directory, 'new'))).rejects.toThrow('down');
});

it('`removeOldIncarnation` only deletes the journal if the member was already removed', async () => {
  const { member, cluster, journal, directory } = await rejoiningMember(gone);
  cluster.clusterStatus.mockResolvedValue({ members: [{ id: 'a' }, { id: 'c' }], problems: [] });
  await removeOldIncarnation(member, journal);
  expect(cluster.changeMembers).not.toHaveBeenCalled();
  expect(await readdir(directory)).toEqual(['notes.txt']);
});

it.each([
  ['waits until a learner is promoted to voter', false, [], 70, 90, 0],
  ['waits for promotion even if the log still lists the old incarnation', true, ['b'], 70, 90, 0],
  ['does not wait after a restart as a voter', false, ['b'], 70, 20, 0],
  ['warns and resolves if promotion takes longer than the timeout', true, [], 500, 100, 1],
])('`readyAsVoter` %s', async (_, isNew, members, voteAt, readyAt, warnings) => {
  const clock = new VirtualClock();
  const log = vi.fn();
  const after = (ms: number) => new Promise<void>((resolve) => void clock.after(ms, resolve));
  const replica = { ready: () => after(20), node: { status: () => ({ id: 'b', members }) } };
  const ready = readyAsVoter(replica as never, {
    clock,
    reporter: new Reporter({ log }),
    isNew,
    regained: after(voteAt),
  });
  const time = ready({ timeoutMs: 100 }).then(() => clock.now());
  await clock.run(1000);
  expect(await time).toBe(readyAt);
  expect(log).toHaveBeenCalledTimes(warnings);
});
