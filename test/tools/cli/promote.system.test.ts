import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { defineState } from '../../../src/entries/state.ts';
import { openMemberOn } from '../../../src/entries/state/node.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { quorate } from './in-process.ts';

type OpenNode = Parameters<typeof openMemberOn>[1];

const SETTINGS = { state: defineState({}, {}, {}), electionTimeoutMs: 400, stalledWriteMs: 30_000, log() {} };

async function startCluster(ids: readonly string[], openNode: OpenNode) {
  const folder = await temporaryDirectory();
  const ports = await freePorts(ids.length);
  const members = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
  const open = async (id: string, rejoin = false) => {
    const directory = join(folder, rejoin ? 'empty' : id);
    const member = await openMemberOn({ ...SETTINGS, id, members, directory, rejoin }, openNode);
    onTestFinished(() => member.close());
    await member.ready();
    return member;
  };
  const flags = ids.flatMap((id) => ['--member', `${id}=${members[id]}`]);
  const promote = async (id: string) =>
    expect(await quorate('cluster', 'promote', id, ...flags)).toEqual({ code: 0, out: `${id} leads\n`, error: '' });
  return { open, promote, running: await Promise.all(ids.map((id) => open(id))) };
}

it.each<[string, OpenNode]>([
  ['Raft', (parts) => RaftNode.open(parts)],
  ['Zab', (parts) => ZabNode.open(parts)],
])('`cluster promote` makes a learner the leader on %s, and a member rejoins as a voter', async (_, openNode) => {
  const { open, promote, running } = await startCluster(['a', 'b', 'c'], openNode);
  const [a, , c] = running;
  await promote('a');
  await a!.changeMembers({ type: 'add', member: { id: 'c', address: c!.transport.address }, role: 'learner' });
  await promote('c');
  expect(c!.status().leader).toBe('c');
  await a!.close();
  expect((await open('a', true)).status().members).toContain('a');
});

it('`cluster promote` makes a backup the primary whether or not the old primary is running', async () => {
  const settings = { store: memoryStore(), key: 'primary', failover: 'manual' } as const;
  const { promote, running } = await startCluster(['a', 'b'], (parts) =>
    PrimaryBackupNode.open({ ...parts, ...settings }),
  );
  const [a, b] = running;
  await promote('b');
  await expect.poll(() => b!.status()).toMatchObject({ leader: 'b', inSync: ['a', 'b'] });
  await b!.close();
  await promote('a');
  expect(a!.status().leader).toBe('a');
});
