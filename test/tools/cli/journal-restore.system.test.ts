import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { configurationOf, type RaftRecord } from '../../../src/entries/raft.ts';
import {
  backupFileJournal,
  inspectFileJournal,
  openFileJournal,
  type FileLayer,
} from '../../../src/entries/storage/file.ts';
import { withHeader } from '../../../src/raft/leader-log/checkpoints.ts';
import { encodeRecords } from '../../../src/raft/leader-log/record-codec.ts';
import { EncryptedJournal } from '../../../src/storage/encrypted/encrypted-journal.ts';
import { backUp } from '../../../src/storage/file/backup.ts';
import { nodeFileLayer } from '../../../src/storage/file/node-file-layer.ts';
import type { RestoreCommand } from '../../../src/tools/cli/arguments.ts';
import { runJournalCommand } from '../../../src/tools/cli/journal.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { faultyLayer, trackingLayer, systemError } from '../../storage/faulty-layer.ts';
import { journalOptions, nonPrivateFilesIn, temporaryDirectory, withJournal } from '../../storage/temporary-journal.ts';
import { latestSighupHandler, start } from './in-process.ts';

async function quorate(...args: readonly string[]): Promise<string[]> {
  let out = '';
  expect(await runCommand(args, { out: (text) => void (out += text), error() {} })).toBe(0);
  return out.split('\n').flatMap((line) => (line.startsWith('  quorate ') ? line.trim() : []));
}

const voters = (...ids: string[]) => configurationOf(ids.map((id) => ({ id, address: `${id}.example:4100` })));

/** Writes a journal with a snapshot, followed by a membership change. */
function fillJournal(directory: string, group = 'store', options = {}): Promise<void> {
  return withJournal(
    journalOptions(directory, { cluster: 'shop-2', segmentBytes: 4096, ...options }),
    async (journal) => {
      const command = (index: number): RaftRecord => ({ type: 'command', index, term: 1, data: new Uint8Array(5000) });
      for (const index of [1, 2]) await journal.append(encodeRecords(group, [command(index)]));
      const header = { index: 2, term: 1, configuration: voters('a') };
      await journal.checkpoint(group, withHeader(header, [Uint8Array.of(1)]), { keepFrom: 3, carry: [] });
      await journal.append(
        encodeRecords(group, [{ type: 'configuration', index: 3, term: 1, data: voters('a', 'b') }]),
      );
    },
  );
}

describe('a truncated last segment', () => {
  const silent = { out() {}, error() {} };

  it.each(['journal', 'backup'])(
    'a truncated %s can be backed up only with --accept-truncated, and is never modified',
    async (name) => {
      const root = await temporaryDirectory();
      await fillJournal(join(root, 'journal'));
      const { takenAt } = await backupFileJournal(join(root, 'journal'), join(root, 'backup'));
      const directory = join(root, name);
      const segment = join(directory, (await readdir(directory)).sort().at(-1)!);
      const rest = (await readFile(segment)).subarray(0, -1);
      await writeFile(segment, rest);
      const saved = join(root, 'saved');
      await expect(inspectFileJournal(directory)).rejects.toThrow('--accept-truncated');
      expect(await runCommand(['journal', 'backup', directory, saved], silent)).toBe(1);
      await quorate('journal', 'backup', directory, saved, '--accept-truncated');
      await quorate('journal', 'restore', saved, join(root, 'new'), '--as-new-cluster', 'new', '--member', 'a');
      expect(await readFile(segment)).toEqual(rest);
      expect(await inspectFileJournal(saved)).toMatchObject(name === 'backup' ? { takenAt } : { unfinished: null });
    },
  );

  it.each(['check a', 'backup a b --every 1'])('`journal %s` rejects --accept-truncated', async (command) => {
    expect(await runCommand(['journal', ...command.split(' '), '--accept-truncated'], silent)).toBe(2);
  });
});

describe('suggested next commands', () => {
  const members = '--member a=a.example:4100 --member b=b.example:4100';

  it('suggests restoring a backup with the latest members and a new cluster name', async () => {
    const root = await temporaryDirectory();
    await fillJournal(join(root, 'journal'));
    const expected = [`quorate journal restore '${root}/a b'\\''s' shop-3 --as-new-cluster shop-3 ${members}`];
    expect(await quorate('journal', 'backup', join(root, 'journal'), join(root, "a b's"))).toEqual(expected);
    expect(await quorate('journal', 'check', join(root, "a b's"))).toEqual(expected);
    expect(await quorate('journal', 'check', join(root, 'journal'))).toEqual([]);
  });

  it.each(['store', 'raft'])(
    'suggests `cluster start` commands only if the restored group is a store (group: %s)',
    async (group) => {
      const root = await temporaryDirectory();
      await fillJournal(join(root, 'journal'), group);
      await backupFileJournal(join(root, 'journal'), join(root, 'backup'));
      const paths = [join(root, 'backup'), join(root, 'new')];
      const lines = await quorate('journal', 'restore', ...paths, '--as-new-cluster', 'next', ...members.split(' '));
      const start = (id: string) =>
        `quorate cluster start --id ${id} --directory ${root}/new/${id} --cluster next ${members}`;
      const expected = [start('a'), start('b'), `quorate cluster status --cluster next ${members}`];
      expect(lines).toEqual(group === 'store' ? expected : []);
      expect(await nonPrivateFilesIn(root)).toEqual([]);
    },
  );
});

describe('a disk that fills up at each possible write', () => {
  /** Runs `action` on a disk that allows 0 writes, then 1, and so on until the action succeeds. */
  async function withEachWriteLimit(
    action: (layer: FileLayer, maxWrites: number) => Promise<unknown>,
    check: (error: Error, maxWrites: number) => Promise<void>,
  ): Promise<void> {
    for (let maxWrites = 0; ; maxWrites++) {
      let left = maxWrites;
      const held: string[] = [];
      const use = async (): Promise<void> => {
        if (left-- <= 0) throw systemError('ENOSPC');
      };
      const faulty = faultyLayer(trackingLayer(held), { write: (bytes, put) => use().then(() => put(bytes)) });
      const layer = { ...faulty, makeDirectory: (path: string) => use().then(() => nodeFileLayer.makeDirectory(path)) };
      const error = await action(layer, maxWrites).then(
        () => null,
        (reason: Error) => reason,
      );
      if (error === null) return expect(maxWrites).toBeGreaterThan(2);
      expect(error).toMatchObject({ code: 'journal-full', message: expect.stringMatching(/disk is full.*make room/) });
      expect(held).toEqual([]);
      await check(error, maxWrites);
    }
  }

  it('leaves no temporary files, and the journal opens once there is free space', async () => {
    const root = await temporaryDirectory();
    await withEachWriteLimit(
      (fileLayer, maxWrites) => fillJournal(join(root, `${maxWrites}`), 'store', { fileLayer }),
      async (_, maxWrites) => {
        expect((await readdir(root, { recursive: true })).filter((name) => name.endsWith('.temporary'))).toEqual([]);
        await (await openFileJournal(journalOptions(join(root, `${maxWrites}`), { cluster: 'shop-2' }))).close();
      },
    );
  });

  it('leaves no partial backup behind', async () => {
    const root = await temporaryDirectory();
    await fillJournal(join(root, 'journal'));
    await withEachWriteLimit(
      (layer) => backUp(join(root, 'journal'), join(root, 'backup'), layer),
      async ({ message }) => {
        expect(message).toContain(`The backup cannot be written to ${root}/backup:`);
        expect(await readdir(root)).toEqual(['journal']);
      },
    );
  });

  it('leaves no partial restore behind', async () => {
    const root = await temporaryDirectory();
    const [backup, target] = [join(root, 'backup'), join(root, 'new')];
    await fillJournal(join(root, 'journal'));
    await backupFileJournal(join(root, 'journal'), backup);
    const members = { x: null, y: null };
    const command: RestoreCommand = { type: 'restore', backup, target, cluster: 'c', members, keys: null, json: true };
    await withEachWriteLimit(
      (layer) => runJournalCommand(command, { out() {}, error() {} }, layer),
      async ({ message }) => {
        expect(message).toContain(`The new cluster cannot be written to ${target}:`);
        expect(await readdir(target).catch(() => [])).toEqual([]);
      },
    );
  });
});

describe('a journal with encryption enabled after its first writes', () => {
  async function prepare() {
    const root = await temporaryDirectory();
    const path = (name: string): string => join(root, name);
    const key = Buffer.alloc(32, 7);
    await writeFile(path('keys'), key.toString('hex'));
    await fillJournal(path('journal'));
    await withJournal(journalOptions(path('journal'), { cluster: 'shop-2' }), async (plain) => {
      const journal = new EncryptedJournal(plain, { keys: [key], acceptPlain: true });
      await journal.append(
        encodeRecords('store', [{ type: 'command', index: 4, term: 1, data: Buffer.from('secret') }]),
      );
    });
    return { path, keys: ['--key-file', path('keys'), '--accept-plain'] };
  }

  it('is restored encrypted, and the suggested start command includes --key-file', async () => {
    const { path, keys } = await prepare();
    await backupFileJournal(path('journal'), path('backup'));
    const cluster = ['--as-new-cluster', 'next', '--member', 'x'];
    const [first] = await quorate('journal', 'restore', path('backup'), path('new'), ...cluster, ...keys);
    expect(first).toContain(`--key-file ${path('keys')}`);
    await using journal = await openFileJournal({ directory: path('new/x'), cluster: 'next', node: 'x' });
    let stored = '';
    for await (const item of journal.replay())
      if (item.type === 'record') stored += Buffer.from(item.record.data).toString();
    expect([stored.length > 0, stored.includes('secret')]).toEqual([true, false]);
  });

  it('`backup --every` verifies each backup with the keys', async () => {
    const { path, keys } = await prepare();
    const { printed, code } = start(['journal', 'backup', path('journal'), path('all'), '--every', '3600', ...keys]);
    await expect.poll(() => printed.out + printed.error, { interval: 2 }).not.toBe('');
    latestSighupHandler()();
    expect([await code, printed]).toEqual([0, { out: expect.stringContaining('can be restored'), error: '' }]);
  });

  it('`backup --every` fails immediately if the key file is invalid', async () => {
    const root = await temporaryDirectory();
    const file = join(root, 'keys');
    await writeFile(file, 'no key');
    const { printed, code } = start(['journal', 'backup', root, join(root, 'all'), '--every', '1', '--key-file', file]);
    expect([await code, printed.error]).toEqual([2, expect.stringContaining(`line 1 of ${file}`)]);
  });
});
