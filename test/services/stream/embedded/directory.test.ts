import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { backupFileJournal } from '../../../../src/entries/storage/file.ts';
import { openStreams } from '../../../../src/entries/stream/node.ts';
import { DirectoryFiles, MAX_OPEN_FILES } from '../../../../src/services/stream/node/files.ts';
import { runJournalCommand } from '../../../../src/tools/cli/journal.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-streams-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

it('a restored stream never reuses an offset, so readers with old positions skip no records', async () => {
  const [port] = await freePorts(1);
  const members = { a: `127.0.0.1:${port}` };
  const backup = join(folder, 'early');
  await using old = await openStreams({ id: 'a', members, directory: join(folder, 'lost') });
  await old.stream('s').append([{ data: 'kept' }, { data: 'kept too' }]);
  await old.stream('s').group('g').seek('end');
  await backupFileJournal(join(folder, 'lost'), backup);
  const from = (await old.stream('s').append({ data: 'lost' })).position;
  await old.close();

  const restore = { type: 'restore', backup, target: join(folder, 'found'), cluster: 'new', members } as const;
  await runJournalCommand({ ...restore, keys: null, json: true }, { out() {}, error() {} });
  await using found = await openStreams({ id: 'a', members, cluster: 'new', directory: join(restore.target, 'a') });
  const stream = found.stream('s');
  const read = async (options = {}) => {
    const all = [];
    for await (const { data } of stream.read(options)) all.push(data);
    return all;
  };
  expect(await read({ from })).toEqual([]);
  await stream.append([{ data: 'new' }, { data: 'newer' }]);
  expect(await read({ from })).toEqual(['new', 'newer']);
  expect(await read()).toEqual(['kept', 'kept too', 'new', 'newer']);

  await found.engine.trim((await found.streams())[0]!, 0, 2);
  expect(await read({ from })).toEqual(['new', 'newer']);
  expect(await stream.group('g').status()).toMatchObject({ lag: 2, partitions: [{ isTrimmed: false }] });
});

it('`DirectoryFiles` overwrites, truncates and removes files after reopening them', async () => {
  const files = new DirectoryFiles(mkdtempSync(join(folder, 'files-')));
  const names = ['a.records', 'b.records', 'c.records'] as const;
  for (const name of names) await files.write(name, 0, Uint8Array.of(1, 2, 3, 4, 5));
  await files.close();
  await files.write(names[0], 2, Uint8Array.of(7, 8, 9).subarray(1));
  await files.truncate(names[1], 3);
  await files.read(names[2], 0, 1);
  await files.remove(names[2]);
  const contents = [];
  for (const name of names) contents.push((await files.read(name, 1, 99)).join(''));
  expect([contents, Object.fromEntries(await files.list())]).toEqual([
    ['2895', '23', ''],
    { 'a.records': 5, 'b.records': 3 },
  ]);
  await files.close();
});

function openFiles() {
  const directory = mkdtempSync(join(folder, 'files-'));
  const files = new DirectoryFiles(directory);
  onTestFinished(() => files.close());
  return { directory, files };
}

it('`DirectoryFiles` throws on a file that cannot be opened instead of treating it as empty', async () => {
  const { directory, files } = openFiles();
  mkdirSync(join(directory, 'a'));
  await expect(files.read('a', 0, 1)).rejects.toMatchObject({ code: 'EISDIR' });
});

it('`DirectoryFiles.sync` rejects if any of the files is missing', async () => {
  const { files } = openFiles();
  await files.truncate('a', 0);
  await expect(files.sync(['a', 'gone', 'a'])).rejects.toMatchObject({ code: 'ENOENT' });
});

it('`DirectoryFiles` closes the least recently used file when too many are open', async () => {
  const { directory, files } = openFiles();
  for (const name of [...Array(MAX_OPEN_FILES).keys(), 0, 'more']) await files.truncate(`${name}`, 1);
  rmSync(directory, { recursive: true }); // only open files can still be read
  const lengths = [];
  for (const name of '012') lengths.push((await files.read(name, 0, 1)).length);
  expect(lengths).toEqual([1, 0, 1]);
});
