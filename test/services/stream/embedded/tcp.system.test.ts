import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, watch } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect, it } from 'vitest';
import { inspect } from '../../../../src/entries/inspect.ts';
import { backupFileJournal } from '../../../../src/entries/storage/file.ts';
import { connectStreams, openStreams } from '../../../../src/entries/stream/node.ts';
import { DirectoryFiles, MAX_OPEN_FILES } from '../../../../src/services/stream/node/files.ts';
import { runJournalCommand } from '../../../../src/tools/cli/journal.ts';
import { isThorough } from '../../../support/budget.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { append, definition, readAll, record } from './world.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-streams-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function addresses(...ids: string[]): Promise<Record<string, string>> {
  const ports = await freePorts(ids.length);
  return Object.fromEntries(ids.map((id, at) => [id, `127.0.0.1:${ports[at]!}`]));
}

const SMALL = { segmentBytes: 2000, snapshotEveryEntries: 20, trailingEntries: 0, maxTrailingEntries: 0 };

it.each(['client', 'directory'])('restores records and groups from a %s backup, and then adds a member', async (by) => {
  const place = (name: string) => join(folder, `${by}-${name}`);
  const old = await addresses('old');
  await using lone = await openStreams({ id: 'old', members: old, directory: place('old'), ...SMALL });
  await inspect({ member: lone.member }).close();
  const stream = await lone.engine.open(definition('s'));
  for (let n = 0; n < 70; n++) await append(lone.engine, stream, [record(`${n}`)]);
  await lone.engine.groups.seek(stream, 'g', new Map([[0, 5]]));
  const expected = await readAll(lone.engine, stream);
  await using client = await connectStreams({ members: old });
  await (by === 'client' ? client.cluster.backUp(place('backup')) : backupFileJournal(place('old'), place('backup')));

  const { c, ...members } = await addresses('a', 'b', 'c');
  const restore = { type: 'restore', backup: place('backup'), target: place('new'), cluster: 'new', members } as const;
  await runJournalCommand({ ...restore, keys: null, json: true }, { out() {}, error() {} });
  const open = (id: string, more = {}) =>
    openStreams({ id, members, cluster: 'new', directory: join(place('new'), id), ...SMALL, ...more });
  await using a = await open('a');
  await using _ = await open('b');
  await using joined = await open('c', { members: { c }, join: true });
  await a.member.changeMembers({ type: 'add', member: { id: 'c', address: c! } });
  for (const id of ['a', 'b', 'c']) {
    await a.member.transferLeadership(id);
    expect(await readAll(joined.engine, stream)).toEqual(expected);
  }
  expect((await a.engine.groups.get(stream, 'g')).partitions).toMatchObject([{ offset: 5 }]);
});

it.runIf(isThorough)(
  'loses no records when the process is killed during or after a snapshot',
  async () => {
    const options = { id: 'a', members: await addresses('a'), directory: join(folder, 'killed'), ...SMALL };
    const program = fileURLToPath(new URL('member.ts', import.meta.url));
    const start = () =>
      spawn(process.execPath, ['--conditions=quorate-source', program, JSON.stringify(options)], {
        stdio: ['pipe', 'pipe', 'inherit'],
      });
    mkdirSync(options.directory);
    let child = start();
    try {
      await using client = await connectStreams({ members: options.members, timeoutMs: Infinity, onError() {} });
      const stream = client.stream<number>('s');
      let [count, isOver] = [0, false];
      const writing = (async () => {
        while (!isOver) await stream.append({ data: count++ });
      })();
      // A snapshot writes the checkpoint first, then the records, then the sync marker.
      for (const moment of [/^checkpoint/, /^\d.*records$/, /^synced/, null]) {
        await once(child.stdout, 'data');
        const watcher = watch(
          options.directory,
          (_, name) => moment?.test(name ?? '') === true && child.kill('SIGKILL'),
        );
        if (moment === null) child.kill('SIGKILL');
        await once(child, 'exit');
        watcher.close();
        child = start();
      }
      isOver = true;
      await writing;
      const records = await readAll(client.engine, (await client.streams())[0]!);
      expect(records.map(({ offset, data }) => [offset, data])).toEqual(
        Array.from({ length: count }, (_, n) => [n, `${n}`]),
      );
    } finally {
      child.kill('SIGKILL');
      await once(child, 'exit');
    }
  },
  240_000,
);

it.skipIf(process.platform !== 'linux')('a stream member keeps at most `MAX_OPEN_FILES` files open', async () => {
  const files = new DirectoryFiles(mkdtempSync(join(folder, 'many')));
  const before = readdirSync('/proc/self/fd').length;
  for (let n = 0; n < 2 * MAX_OPEN_FILES; n++) await files.write(`${n}.records`, 0, Uint8Array.of(n));
  expect(readdirSync('/proc/self/fd').length - before).toBeLessThanOrEqual(MAX_OPEN_FILES);
  expect(await files.read('1.records', 0, 9)).toEqual(Uint8Array.of(1));
  await files.close();
});
