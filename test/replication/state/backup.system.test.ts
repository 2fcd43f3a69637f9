import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { defineState, map } from '../../../src/entries/state.ts';
import { connect, openMember, type ConnectedClient, type Member } from '../../../src/entries/state/node.ts';
import { fetchBackup } from '../../../src/replication/state/node/backup.ts';
import { BACKUP_IDLE_MS, BackupServer, MAX_BACKUPS } from '../../../src/replication/state/node/backup-server.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';

const state = defineState(
  { values: map<string, string>() },
  { put: ({ values }, key: string, value: string) => values.set(key, value) },
);

let folder: string;
let member: Member<typeof state>;
let client: ConnectedClient<typeof state>;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'quorate-backup-'));
  const listen = { host: '127.0.0.1', port: 0 };
  member = await openMember({ id: 'a', members: { a: '127.0.0.1:1' }, listen, directory: join(folder, 'a'), state });
  client = await connect({ members: { a: member.transport.address! }, state });
  await client.state.put('first', 'x'.repeat(600_000));
  await member.node.snapshot();
  await client.state.put('second', 'y'.repeat(600_000));
});

afterAll(async () => {
  await client.close();
  await member.close();
  rmSync(folder, { recursive: true });
});

describe('client.backUp', () => {
  it('includes the checkpoint and the last acknowledged command', async () => {
    const { commitIndex } = member.status();
    const { groups, takenAt } = await client.backUp(join(folder, 'whole'));
    expect([takenAt, groups[0]!.checkpoint]).not.toContain(null);
    expect(groups[0]!.lastIndex).toBeGreaterThanOrEqual(commitIndex);
  });

  it('transfers chunks that fit a small `maxFrameBytes`', async () => {
    const listen = { host: '127.0.0.1', port: 0 };
    const location = { members: { a: '127.0.0.1:1' }, listen, directory: join(folder, 'small') };
    await using small = await openMember({ id: 'a', ...location, state, maxFrameBytes: 99_000 });
    await using operator = await connect({ members: { a: small.transport.address! }, state });
    for (const key of 'abc') await operator.state.put(key, 'x'.repeat(50_000));
    expect((await operator.backUp(join(folder, 'pieces'))).groups).toHaveLength(1);
  });

  it('reports progress up to the total size', async () => {
    const shares: number[] = [];
    await client.backUp(join(folder, 'told'), { onProgress: (bytes, total) => shares.push(bytes / total) });
    expect([shares.length > 2, shares.at(-1)]).toEqual([true, 1]);
  });

  it('cleans up on both client and member when aborted', async () => {
    for (let i = 0; i <= MAX_BACKUPS; i++) {
      const end = new AbortController();
      const options = { signal: end.signal, onProgress: () => end.abort('enough') };
      await expect(client.backUp(join(folder, 'half'), options)).rejects.toBe('enough');
    }
    expect(existsSync(join(folder, 'half'))).toBe(false);
  });

  it.each(['../journal-of-another', 'journal.json', 'notes.txt'])('refuses a file called %s', async (name) => {
    const route = { ask: async () => ({ id: 'x', files: [{ name, bytes: 0 }] }), problems: [] };
    const operator = { route, clock: new VirtualClock(), random: () => 0, callTimeoutMs: 1 };
    await expect(fetchBackup(operator, join(folder, 'odd'))).rejects.toMatchObject({ code: 'malformed' });
  });
});

describe('BackupServer', () => {
  function openServer() {
    const clock = new VirtualClock();
    const server = new BackupServer(member.journal, clock);
    onTestFinished(() => server.close());
    const ask = (step: object) => server.serve(step, member.node, undefined);
    const begin = () => ask({ type: 'begin' }) as Promise<{ id: string; files: { name: string }[] }>;
    return { clock, server, ask, begin };
  }

  it('rejects a backup beyond `MAX_BACKUPS` with `overloaded`', async () => {
    const { begin } = openServer();
    for (let i = 0; i < MAX_BACKUPS; i++) await begin();
    await expect(begin()).rejects.toMatchObject({ code: 'overloaded' });
  });

  it('rejects a backup that begins while the server is closing', async () => {
    const { server, begin } = openServer();
    await expect(Promise.all([begin(), server.close()])).rejects.toMatchObject({ code: 'not-served' });
  });

  it('keeps a backup open as long as its client keeps reading', async () => {
    const { clock, ask, begin } = openServer();
    const { id, files } = await begin();
    for (let offset = 0; offset < 3; offset++) {
      clock.advance(BACKUP_IDLE_MS - 1);
      expect(await ask({ type: 'read', id, name: files[0]!.name, offset })).toBeInstanceOf(Uint8Array);
    }
  });

  it('expires a backup after `BACKUP_IDLE_MS` without a read', async () => {
    const { clock, ask, begin } = openServer();
    const { id, files } = await begin();
    clock.advance(BACKUP_IDLE_MS);
    await expect(ask({ type: 'read', id, name: files[0]!.name, offset: 0 })).rejects.toMatchObject({
      code: 'not-found',
    });
  });

  it.each([{ name: 'journal.json' }, { offset: -1 }, { offset: 0.5 }, { type: 'other' }, { offset: 2 ** 40 }])(
    'rejects a read request with %j as malformed',
    async (wrong) => {
      const { ask, begin } = openServer();
      const { id, files } = await begin();
      const step = { type: 'read', id, name: files[0]!.name, offset: 0, ...wrong };
      await expect(ask(step)).rejects.toMatchObject({ code: 'malformed' });
    },
  );
});
