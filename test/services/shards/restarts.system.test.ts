import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished } from 'vitest';
import { sqlStore } from '../../../src/entries/coordination/sql.ts';
import { openShards, type Shards, type ShardsStatus } from '../../../src/entries/shards.ts';
import { sqliteDatabase } from '../../../src/entries/sql.ts';

async function until(shards: Shards, isReached: (status: ShardsStatus) => boolean): Promise<void> {
  for await (const status of shards.watch()) if (isReached(status)) return;
}

/** Starts a process that owns the only shard. Its session outlasts the test, so only an eviction can free the shard. */
async function startPredecessor() {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'quorate-restart-'));
  const file = join(folder.path, 'store.db');
  const handle = new DatabaseSync(file);
  const store = sqlStore({ database: sqliteDatabase(handle), pollMs: 20 });
  const observer = await openShards(store, { name: 'rooms', count: 1, owns: false });
  const child = spawn(process.execPath, [join(import.meta.dirname, 'restart-program.ts'), file], { stdio: 'inherit' });
  const exited = once(child, 'exit');
  const kill = async (): Promise<void> => void (child.kill('SIGKILL'), await exited);
  onTestFinished(async () => {
    await kill();
    await store.close();
    handle.close();
    folder.remove();
  });
  const { token } = await observer.ownerOf('key');
  return {
    store,
    observer,
    child,
    kill,
    token,
    restart: () => openShards(store, { name: 'rooms', count: 1, id: 'a' }),
  };
}

describe.runIf(process.platform === 'linux')('a restart', () => {
  it('takes the shard of a killed process, with a higher token', async () => {
    const { kill, restart, token } = await startPredecessor();
    await kill();
    await using shards = await restart();
    await until(shards, ({ owned }) => owned.length === 1);
    expect(shards.owned(0)!.token).toBeGreaterThan(token);
  });

  it.each([
    ['paused', 'SIGSTOP'],
    ['draining', 'SIGTERM'],
  ] as const)('takes the shard of a %s process only after it has died', async (_state, signal) => {
    const { store, observer, child, kill, restart, token } = await startPredecessor();
    // Waits for the process's last transaction: a pause inside it would block the database.
    await store.put('barrier', '');
    child.kill(signal);
    if (signal === 'SIGTERM') await until(observer, ({ members }) => members.length === 0);
    const before = (await store.list('shards/rooms/members/')).entries[0]?.key;
    await using shards = await restart();
    for await (const _ of shards.watch())
      if ((await store.list('shards/rooms/members/')).entries.some(({ key }) => key !== before)) break;
    await until(shards, ({ members }) => members.length === 1);
    await store.put('barrier', ''); // follows any eviction that the new member has sent
    expect((await store.get('shards/rooms/owners/0'))?.revision).toBe(token);
    await kill();
    await until(shards, ({ owned }) => owned.length === 1);
  });
});
