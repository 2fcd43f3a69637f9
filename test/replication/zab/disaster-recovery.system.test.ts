import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openStoreReplicaOn } from '../../../src/entries/coordination/embedded.ts';
import { defineState, map } from '../../../src/entries/state.ts';
import { openMember, openMemberOn, type MemberOptions } from '../../../src/entries/state/node.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

const state = defineState(
  { indexes: map<string, number>() },
  { note: ({ indexes, context }, key: string) => (indexes.set(key, context.index), context.index) },
  { get: ({ indexes }, key: string) => indexes.get(key) },
);
const ids = ['a', 'b', 'c'];

/** Runs a command that must succeed, and returns what it prints. */
async function quorate(...args: readonly string[]): Promise<string> {
  let output = '';
  const print = (text: string): void => void (output += text);
  expect(await runCommand(args, { out: print, error: print }), output).toBe(0);
  return output;
}

/** Three members on Zab, with sockets and files. */
async function startEnsemble() {
  const [root, ports] = [await temporaryDirectory(), await freePorts(3)];
  const members = Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]}`]));
  const open = async (id: string, more: Partial<MemberOptions<typeof state>> = {}) => {
    const options = { id, members, state, directory: join(root, id), electionTimeoutMs: 300, onError() {}, ...more };
    const member = await openMemberOn({ ...options, stalledWriteMs: 30_000 }, (parts) => ZabNode.open(parts));
    onTestFinished(() => member.close());
    return member;
  };
  return { root, members, open, all: await Promise.all(ids.map((id) => open(id))) };
}

it('restoring a Zab backup bootstraps a new Zab cluster whose indexes jump forward', async () => {
  const { root, members, open, all } = await startEnsemble();
  const [a] = all;
  const early = await a!.applied(() => a!.state.note('early'));
  await a!.node.snapshot();
  const late = await a!.applied(() => a!.state.note('late'));
  await vi.waitFor(() => expect(a!.status().queues.unstoredEntries).toBe(0));
  const backup = join(root, 'backup');
  expect(await quorate('journal', 'backup', join(root, 'a'), backup)).toContain(`--member c=${members['c']}`);
  const lost = await a!.state.note('lost');
  for (const member of all) await member.close();

  expect(JSON.parse(await quorate('journal', 'check', backup, '--json'))).toMatchObject({ ok: true, node: 'a' });
  const named = ids.flatMap((id) => ['--member', `${id}=${members[id]}`]);
  await quorate('journal', 'restore', backup, join(root, 'new'), '--as-new-cluster', 'new', ...named);
  const locationOf = (id: string) => ({ cluster: 'new', directory: join(root, 'new', id) });
  await expect(openMember({ id: 'a', members, state, ...locationOf('a') })).rejects.toMatchObject({
    code: 'journal-mismatch',
    message: expect.stringContaining('written by Zab, not by Raft'),
  });

  const [, , c] = await Promise.all(ids.map((id) => open(id, locationOf(id))));
  expect(await Promise.all(['early', 'late', 'lost'].map((key) => c!.state.get(key)))).toEqual([
    early,
    late,
    undefined,
  ]);
  expect(await c!.state.note('next')).toBeGreaterThan(1e6 * lost);
});

it('a Zab member that lost its disk becomes a voter again with the `rejoin` option', async () => {
  const { root, open, all } = await startEnsemble();
  const index = await all[2]!.applied(() => all[2]!.state.note('before'));
  await all[2]!.close();
  await rm(join(root, 'c'), { recursive: true });
  const c = await open('c', { rejoin: true });
  await expect.poll(() => c.status()).toMatchObject({ membership: 'voter', joint: false });
  await all[0]!.close();
  expect(await c.state.get('before')).toBe(index);
  expect(await c.state.note('after')).toBeGreaterThan(index);
});

it('restoring a Zab backup does not suggest the Raft-only command `quorate cluster start`', async () => {
  const root = await temporaryDirectory();
  const [directory, backup] = [join(root, 'a'), join(root, 'backup')];
  await using journal = await openFileJournal({ directory, cluster: 'old', node: 'a' });
  const parts = { transport: new MemoryNetwork().transport('a'), journal };
  await using store = await openStoreReplicaOn(parts, (own) => ZabNode.open({ ...own, members: { a: null } }));
  await store.put('key', 'value');
  await quorate('journal', 'backup', directory, backup);
  const advice = await quorate('journal', 'restore', backup, join(root, 'new'), '--as-new-cluster=new', '--member=a');
  expect(advice).toContain('start your program there');
});
