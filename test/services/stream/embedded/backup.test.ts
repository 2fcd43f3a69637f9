import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { backupFileJournal, backUpRegularly, inspectFileJournal } from '../../../../src/entries/storage/file.ts';
import { openStreams } from '../../../../src/entries/stream/node.ts';
import { DirectoryFiles } from '../../../../src/services/stream/node/files.ts';
import { backUpTruncated } from '../../../../src/storage/file/backup.ts';
import { manifestsIn } from '../../../../src/storage/record-files.ts';
import { runJournalCommand } from '../../../../src/tools/cli/journal.ts';
import { reportText } from '../../../../src/tools/cli/text.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';

const folder = mkdtempSync(join(tmpdir(), 'quorate-records-'));
const original = join(folder, 'original');
const emptyDirectory = () => mkdtempSync(join(folder, 'copy-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(async () => {
  const members = { a: `127.0.0.1:${(await freePorts(1))[0]}` };
  await using streams = await openStreams({ id: 'a', members, directory: original, segmentBytes: 1500 });
  await streams.stream('s').append(Array.from({ length: 6 }, (_, n) => ({ data: `record ${n}`.padEnd(1000) })));
  await streams.engine.trim((await streams.streams())[0]!, 0, 1);
  await streams.member.node.snapshot();
});

function copyOriginal(): string {
  const directory = emptyDirectory();
  cpSync(original, directory, { recursive: true });
  return directory;
}

function fileWith(directory: string, text: string): string {
  const paths = readdirSync(directory).map((name) => join(directory, name));
  return paths.find((path) => path.endsWith('.records') && readFileSync(path).includes(text))!;
}

function corrupt(path: string, text: string): void {
  writeFileSync(path, readFileSync(path, 'latin1').replace(text, text.toUpperCase()), 'latin1');
}

it.each([
  ['a missing segment file', 'record 3', 'journal-missing-file', (path: string) => rmSync(path)],
  ['a truncated segment file', 'record 3', 'journal-corrupt', (path: string) => truncateSync(path, 1500)],
  ['a corrupted record', 'record 5', 'journal-corrupt', corrupt],
  ['a corrupted manifest', 'headBytes', 'journal-corrupt', corrupt],
])('journal inspection and backup reject %s', async (_, text, code, harm) => {
  const directory = copyOriginal();
  const path = fileWith(directory, text);
  harm(path, text);
  await expect(inspectFileJournal(directory)).rejects.toMatchObject({ code, path });
  await expect(backupFileJournal(directory, emptyDirectory())).rejects.toMatchObject({ code, path });
});

it('journal inspection tolerates a corrupted trimmed record and an unfinished manifest', async () => {
  const directory = copyOriginal();
  corrupt(fileWith(directory, 'record 0'), 'record 0');
  writeFileSync(join(directory, 'synced-99.records'), '');
  const { records } = await inspectFileJournal(directory);
  expect(records!.isVerified).toBe(true);
  expect(records!.bytes).toBeGreaterThan(6000);
});

it('`manifestsIn` sorts manifests from newest to oldest', () => {
  const names = ['synced-9.records', 'synced.records', 'synced-0.records', 'synced-10.records'];
  expect(manifestsIn(names)).toEqual([names[3], names[0], names[2]]);
});

it('a backup with a missing file can be restored only after `--accept-truncated`', async () => {
  const command = { type: 'restore', cluster: 'new', members: { a: null }, keys: null, json: true } as const;
  const restore = (backup: string) =>
    runJournalCommand({ ...command, backup, target: emptyDirectory() }, { out() {}, error() {} });
  const { directory } = await backupFileJournal(original, emptyDirectory());
  rmSync(fileWith(directory, 'record 3'));
  await expect(restore(directory)).rejects.toThrow('--accept-truncated');
  const rest = await backUpTruncated(directory, emptyDirectory());
  expect(reportText(rest)).toContain('not verified');
  await restore(rest.directory);
});

it('`backUpRegularly` keeps the last verified backup when newer backups are unverified', async () => {
  const directory = copyOriginal();
  const target = emptyDirectory();
  const stop = new AbortController();
  const made: string[] = [];
  const onBackup = (report: { directory: string }) => {
    if (made.push(report.directory) === 2) rmSync(fileWith(directory, 'headBytes'));
    if (made.length === 4) stop.abort();
  };
  await backUpRegularly({ directory, target, everyMs: 1, keep: 1, onBackup, signal: stop.signal });
  expect(readdirSync(target).map((name) => join(target, name))).toEqual([made[1], made[3]]);
});

it('`DirectoryFiles.list` drops the open handle of a file that was deleted externally', async () => {
  const directory = emptyDirectory();
  const files = new DirectoryFiles(directory);
  await files.truncate('a', 1);
  rmSync(join(directory, 'a'));
  await files.list();
  expect(await files.read('a', 0, 1)).toHaveLength(0);
});
