import { copyFile, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { seededRandom, type Journal } from '../../src/entries/core.ts';
import { EncryptedJournal, readKeyFile } from '../../src/entries/storage/encrypted.ts';
import { backupFileJournal, openFileJournal, openJournalBackup } from '../../src/entries/storage/file.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { FIRST_SEED } from '../support/budget.ts';
import { catchWarnings } from '../support/warnings.ts';
import { entry, loose, replayed, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory, withJournal } from './temporary-journal.ts';

const keys = [new Uint8Array(32).fill(1)];
const keepAll = { keepFrom: 1, carry: [] };
const checkpointsIn = async (directory: string) =>
  (await readdir(directory)).filter((name) => name.startsWith('checkpoint-'));

describe('file journal recovery', () => {
  it('restores all records carried by a checkpoint, in order', async () => {
    const directory = await temporaryDirectory();
    const carry = ['x', 'y', 'z'].map((text) => loose('a', text));
    const memory = new MemoryJournal();
    const write = (journal: Journal) => journal.checkpoint('a', source('state'), { keepFrom: 1, carry });
    await write(memory);
    await withJournal(journalOptions(directory), write);
    expect(await replayed(await openForTest(directory))).toEqual(await replayed(memory));
  });

  it('restores and backs up groups whose names are unsafe as file names or differ only by case', async () => {
    const [directory, target] = [await temporaryDirectory(), await temporaryDirectory()];
    const groups = ['a', 'A', '%41', '../a', 'a.tmp', '__proto__', 'constructor', '/'.repeat(64)];
    await withJournal(journalOptions(directory), async (journal) => {
      for (const group of groups) await journal.checkpoint(group, source(group), keepAll);
    });
    const expected = groups.map((group) => `${group}=${group}`).sort();
    expect((await replayed(await openForTest(directory))).sort()).toEqual(expected);
    await backupFileJournal(directory, target);
    await using backup = await openJournalBackup(target);
    expect((await replayed(backup)).sort()).toEqual(expected);
  });

  it(`restores a multi-block checkpoint and record from a backup (seed ${FIRST_SEED})`, async () => {
    const [directory, target] = [await temporaryDirectory(), await temporaryDirectory()];
    const random = seededRandom(FIRST_SEED);
    const long = Array.from({ length: 1100 }, () => String(random()).padEnd(1024, 'x')).join('');
    const journal = await openForTest(directory);
    await journal.checkpoint('g', source(long.slice(0, 7), long.slice(7)), keepAll);
    await journal.append([entry('g', 1, long)]);
    await backupFileJournal(directory, target);
    await using backup = await openJournalBackup(target);
    expect((await replayed(backup)).join() === `g=${long},g1:${long}`).toBe(true);
  });

  it.each([1, -1])('picks checkpoint 10 when a crash left checkpoint 9 behind (listing order %i)', async (order) => {
    const [directory, aside] = [await temporaryDirectory(), await temporaryDirectory()];
    await withJournal(journalOptions(directory), async (journal) => {
      for (let i = 1; i <= 9; i++) await journal.checkpoint('g', source(`${i}`), keepAll);
      const [ninth] = await checkpointsIn(directory);
      await copyFile(join(directory, ninth!), join(aside, ninth!));
      await journal.checkpoint('g', source('10'), keepAll);
      await copyFile(join(aside, ninth!), join(directory, ninth!));
    });
    const list = async (path: string) => (await nodeFileLayer.list(path)).toSorted((a, b) => (a < b ? -order : order));
    const fileLayer = Object.assign(Object.create(nodeFileLayer) as typeof nodeFileLayer, { list });
    expect(await replayed(await openForTest(directory, { fileLayer }))).toEqual(['g=10']);
    expect(await checkpointsIn(directory)).toEqual(['checkpoint-0000000010-g']);
  });
});

it.each([
  ['depends on a missing entry', entry('g', 1), [entry('h', 1)], /it needs entry 1,/],
  ['leaves a gap before the next entry', loose('g', 'g1'), [entry('g', 1), entry('g', 2)], /before entry 2 is missing/],
])('a file journal refuses a checkpoint of another journal that %s', async (_, record, records, message) => {
  const [other, directory] = [await temporaryDirectory(), await temporaryDirectory()];
  await withJournal(journalOptions(other), async (journal) => {
    await journal.append([record]);
    await journal.checkpoint('g', source('state'), keepAll);
  });
  await withJournal(journalOptions(directory), (journal) => journal.append(records));
  const [name] = await checkpointsIn(other);
  await copyFile(join(other, name!), join(directory, name!));
  await expect(openFileJournal(journalOptions(directory))).rejects.toThrow(message);
});

describe('an encrypted journal', () => {
  it('reads from the new checkpoint if the old checkpoint is replaced mid-read', async () => {
    const below: Journal = new MemoryJournal();
    const journal = new EncryptedJournal(below, { keys });
    await journal.checkpoint('g', source('old'), keepAll);
    const read = below.readCheckpoint.bind(below);
    below.readCheckpoint = async (...range) => {
      below.readCheckpoint = read;
      const head = await read(...range);
      await journal.checkpoint('g', source('newer'), keepAll);
      return head;
    };
    const piece = await journal.readCheckpoint('g', 0, 100);
    expect([piece!.sequence, piece!.size, Buffer.from(piece!.data).toString()]).toEqual([2, 5, 'newer']);
  });

  it('rejects a checkpoint truncated anywhere after its magic bytes', async () => {
    const below = new MemoryJournal();
    const journal = new EncryptedJournal(below, { keys });
    await journal.checkpoint('g', source('state'), keepAll);
    const { data } = (await below.readCheckpoint('g', 0, 1000))!;
    for (let length = 4; length < data.length; length++) {
      await below.checkpoint('g', [data.subarray(0, length)] as never, keepAll);
      await expect(replayed(journal)).rejects.toMatchObject({ code: 'journal-damaged' });
      await expect(journal.readCheckpoint('g', 0, 1)).rejects.toMatchObject({ code: 'journal-damaged' });
    }
  });

  it('reads records written by 100 separate instances', async () => {
    const below = new MemoryJournal();
    const indexes = Array.from({ length: 100 }, (_, i) => i + 1);
    for (const index of indexes) await new EncryptedJournal(below, { keys }).append([entry('g', index)]);
    expect(await replayed(new EncryptedJournal(below, { keys }))).toEqual(indexes.map((i) => `g${i}:g${i}`));
  });

  it.each([
    [{ keys: [] }, 'invalid-option'],
    [{ keys, acceptPlain: 'false' }, 'invalid-option'],
    [{ key: keys[0] }, 'unknown-option'],
  ])('rejects invalid options in useKeys(), and keeps its current keys: %#', async (options, code) => {
    catchWarnings();
    const journal = new EncryptedJournal(new MemoryJournal(), { keys });
    await journal.append([entry('g', 1)]);
    expect(() => journal.useKeys(options as never)).toThrow(expect.objectContaining({ code }));
    expect(await replayed(journal)).toEqual(['g1:g1']);
  });

  it('warns about unknown options passed to its methods', async () => {
    const [warnings, journal] = [catchWarnings(), new EncryptedJournal(new MemoryJournal(), { keys })];
    await journal.read('g', 1, 1, { colour: 1 } as object);
    await journal.checkpoint('g', source(), { ...keepAll, ...{ keepTo: 1 } });
    await replayed({ replay: () => journal.replay({ flavour: 1 } as object) });
    expect(warnings.map(({ message }) => message.split(' ')[0])).toEqual(['colour', 'keepTo', 'flavour']);
  });

  it('accepts a key file in UTF-16, as PowerShell writes it', async () => {
    const path = join(await temporaryDirectory(), 'keys');
    await writeFile(path, `\uFEFF${Buffer.from(keys[0]!).toString('hex')}\r\n`, 'utf16le');
    expect(await readKeyFile(path)).toEqual(keys);
  });
});
