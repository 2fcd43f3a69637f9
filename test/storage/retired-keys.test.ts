import { readdirSync, readFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import type { Journal } from '../../src/core/journal.ts';
import { seededRandom } from '../../src/core/random.ts';
import { EncryptedJournal, keyId } from '../../src/entries/storage/encrypted.ts';
import { backupFileJournal, openFileJournal, type FileJournal } from '../../src/entries/storage/file.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { FileInUseError, type FileLayer } from '../../src/storage/file/file-layer.ts';
import { freeze } from '../../src/storage/file/frozen-files.ts';
import { load } from '../../src/storage/file/inspect.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { addToRanges, type ProtectedRange } from '../../src/storage/file/protection.ts';
import { replay } from '../../src/storage/file/replay.ts';
import { segmentPath } from '../../src/storage/file/segment.ts';
import { seedsFor } from '../support/budget.ts';
import { nextTurn } from '../support/next-turn.ts';
import { faultyLayer, systemError, trackingLayer, type Faults } from './faulty-layer.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, loose, replayed, source } from './records.ts';
import { journalOptions, openForTest, temporaryDirectory } from './temporary-journal.ts';

type MutableFaults = { -readonly [Name in keyof Faults]: Faults[Name] };

const OLD = new Uint8Array(32).fill(1);
const NEW = new Uint8Array(32).fill(2);
const SECRET = 'password';
const GROUPS = ['a', 'b', 'c'];
const DROP_ALL = { keepFrom: Infinity, carry: [] };

/** The bytes that reveal each protection in a file. */
const MARKS = new Map([
  ['plain', Buffer.from(SECRET)],
  ...[OLD, NEW].map((key) => [keyId(key), Buffer.from(`c101${keyId(key)}`, 'hex')] as const),
]);

function protectionsIn(files: readonly Buffer[]): string[] {
  return [...MARKS].flatMap(([name, mark]) => (files.some((file) => file.includes(mark)) ? name : [])).sort();
}

function search(directory: string): string[] {
  const files = readdirSync(directory, { withFileTypes: true }).filter((file) => file.isFile());
  return protectionsIn(files.map(({ name }) => readFileSync(join(directory, name))));
}

async function searchLayer(layer: ForgetfulFileLayer, directory: string): Promise<string[]> {
  return protectionsIn((await layer.list(directory)).map((name) => layer.content(join(directory, name))));
}

function encrypt(journal: Journal, keys = [NEW, OLD]): EncryptedJournal {
  return new EncryptedJournal(journal, { keys, acceptPlain: true });
}

/** Leaves a segment with a plain entry that was overwritten, and with a live encrypted entry. */
async function overwritePlainEntry(file: FileJournal): Promise<EncryptedJournal> {
  const journal = encrypt(file);
  await file.append([entry('g', 1, SECRET)]);
  await journal.append([entry('g', 1)]);
  return journal;
}

describe('after a change of encryption', () => {
  it.each(['plain', 'an old key'])('a checkpoint removes %s from the directory and from new backups', async (from) => {
    const file = await openForTest(await temporaryDirectory());
    await (from === 'plain' ? file : encrypt(file, [OLD])).append([entry('g', 1, SECRET), loose('g', SECRET)]);
    const journal = encrypt(file);
    await journal.append([entry('idle', 1)]);
    await journal.checkpoint('g', source(SECRET), DROP_ALL);
    const backup = await backupFileJournal(file.directory, await temporaryDirectory());
    expect([search(file.directory), search(backup.directory)]).toEqual([[keyId(NEW)], [keyId(NEW)]]);
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    expect(await replayed(journal)).toEqual([`g=${SECRET}`, 'idle1:idle1']);
  });

  it('keysInUse() erases overwritten entries before it resolves', async () => {
    const file = await openForTest(await temporaryDirectory());
    const journal = await overwritePlainEntry(file);
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    expect(search(file.directory)).toEqual([keyId(NEW)]);
  });

  it('opening erases the records that an earlier run left, and later opens change no segment', async () => {
    const fileLayer = new ForgetfulFileLayer(seededRandom(1));
    await (await overwritePlainEntry(await openForTest('/journal', { fileLayer }))).close();
    expect(await searchLayer(fileLayer, '/journal')).toContain('plain');
    for (let index = 2; index < 5; index++) {
      fileLayer.syncs.length = 0;
      await using journal = encrypt(await openForTest('/journal', { fileLayer }));
      expect(await searchLayer(fileLayer, '/journal')).toEqual([keyId(NEW)]);
      expect(fileLayer.syncs.includes('stub-file')).toBe(index === 2);
      await journal.append([entry('g', index)]);
      expect(journal.status().segments).toBe(2);
    }
  });

  it('erases nothing until the copy of a segment would leave free space for appends', async () => {
    let freeBytes = 8 << 20;
    const fileLayer = { ...nodeFileLayer, freeBytes: async () => freeBytes };
    const file = await openForTest(await temporaryDirectory(), { fileLayer });
    const journal = await overwritePlainEntry(file);
    expect(await journal.keysInUse()).toContain('plain');
    freeBytes = 9 << 20;
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
  });

  it.each([
    ['the disk is full', systemError('ENOSPC')],
    ['the segment is in use', new FileInUseError('segment', undefined)],
  ])('keysInUse() lists plain, and the journal stays usable, while %s', async (_, error) => {
    let isBlocked = true;
    const rename: FileLayer['rename'] = (from, to) =>
      isBlocked && to.includes('segment-') ? Promise.reject(error) : nodeFileLayer.rename(from, to);
    const file = await openForTest(await temporaryDirectory(), { fileLayer: { ...nodeFileLayer, rename } });
    const journal = await overwritePlainEntry(file);
    expect(await journal.keysInUse()).toEqual([keyId(NEW), 'plain'].sort());
    await journal.append([entry('g', 2)]);
    await backupFileJournal(file.directory, await temporaryDirectory());
    isBlocked = false;
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    expect(search(file.directory)).toEqual([keyId(NEW)]);
    await journal.close();
    expect(await replayed(encrypt(await openForTest(file.directory)))).toEqual(['g1:g1', 'g2:g2']);
  });

  it('keysInUse() lists the key of a replaced checkpoint until that file can be removed', async () => {
    let isBlocked = true;
    const remove: FileLayer['remove'] = (path) =>
      isBlocked && /checkpoint-\d+-g$/.test(path)
        ? Promise.reject(new FileInUseError(path, undefined))
        : nodeFileLayer.remove(path);
    const file = await openForTest(await temporaryDirectory(), { fileLayer: { ...nodeFileLayer, remove } });
    const journal = encrypt(file, [OLD]);
    await journal.checkpoint('g', source(SECRET), DROP_ALL);
    journal.useKeys({ keys: [NEW, OLD] });
    await journal.checkpoint('g', source(SECRET), DROP_ALL);
    expect(await journal.keysInUse()).toEqual([keyId(NEW), keyId(OLD)].sort());
    isBlocked = false;
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    expect(search(file.directory)).toEqual([keyId(NEW)]);
  });

  it('keysInUse() lists records that it cannot erase because the journal closed during the call', async () => {
    const journal = await overwritePlainEntry(await openForTest(await temporaryDirectory()));
    const listed = journal.keysInUse();
    await journal.close();
    expect(await listed).toContain('plain');
  });

  it('keysInUse() waits until a checkpoint that is already current has removed the old checkpoint', async () => {
    const [isCurrent, mayClose] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const file = await openForTest(await temporaryDirectory(), {
      fileLayer: {
        ...nodeFileLayer,
        async open(path, mode, writesSync) {
          const opened = await nodeFileLayer.open(path, mode, writesSync);
          const close = opened.close.bind(opened);
          if (path.includes('0001-g')) opened.close = () => (isCurrent.resolve(), mayClose.promise.then(close));
          return opened;
        },
      },
    });
    await file.checkpoint('g', source(SECRET), DROP_ALL);
    const journal = encrypt(file);
    void journal.checkpoint('g', source(SECRET), DROP_ALL);
    await isCurrent.promise;
    const found = journal.keysInUse().then(() => search(file.directory));
    for (let round = 0; round < 3; round++) await replayed(journal);
    mayClose.resolve();
    expect(await found).toEqual([keyId(NEW)]);
  });

  it.each(['append', 'checkpoint'])('keysInUse() lists the old key while its %s is in progress', async (call) => {
    const journal = encrypt(await openForTest(await temporaryDirectory()), [OLD]);
    const written = call === 'append' ? journal.append([entry('g', 1)]) : journal.checkpoint('g', source(), DROP_ALL);
    journal.useKeys({ keys: [NEW, OLD] });
    expect(await journal.keysInUse()).toEqual([keyId(OLD)]);
    await written;
    await journal.checkpoint('g', source(), DROP_ALL);
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
  });

  it('a backup that listed the files before an entry was overwritten and erased sees the new entry', async () => {
    const file = await openForTest(await temporaryDirectory(), { segmentBytes: 4096 });
    await file.append([entry('g', 1, SECRET.repeat(1000))]);
    const journal = encrypt(file);
    await journal.append([entry('h', 1, 'x'.repeat(5000))]);
    let lists = 0;
    const frozen = await freeze(file.directory, {
      open: (path) => fs.open(path),
      inode: async (path) => (await fs.stat(path)).ino,
      async list(directory) {
        const names = await fs.readdir(directory);
        if (lists++ === 0) await journal.append([entry('g', 1)]).then(() => journal.keysInUse());
        return names;
      },
    });
    const state = await load(file.directory, frozen);
    expect(await replayed({ replay: () => replay(state) })).toEqual(await replayed(file));
    await frozen.close();
  });
});

describe('erasing', () => {
  const openInMemory = (fileLayer: FileLayer) => openForTest('/journal', { fileLayer, segmentBytes: 4096 });
  const LARGE = SECRET.repeat(1000);

  it('keeps the live entries before and between the retired entries of a group', async () => {
    const file = await openForTest(await temporaryDirectory());
    const journal = encrypt(file);
    for (const index of [1, 2, 3]) {
      if (index > 1) await file.append([entry('g', index, SECRET)]);
      await journal.append([entry('g', index)]);
    }
    expect([await journal.keysInUse(), search(file.directory)]).toEqual([[keyId(NEW)], [keyId(NEW)]]);
    expect(await replayed(journal)).toEqual(['g1:g1', 'g2:g2', 'g3:g3']);
  });

  it('keeps a live entry that follows freed segments with two retired protections', async () => {
    const file = await openInMemory(new ForgetfulFileLayer(seededRandom(1)));
    const journal = encrypt(file);
    for (const writer of [file, encrypt(file, [OLD])]) await writer.append([entry('g', 1, LARGE)]);
    await journal.append([entry('g', 1)]);
    await file.append([loose('h', SECRET)]);
    await journal.checkpoint('h', source('state'), DROP_ALL);
    expect((await replayed(journal)).sort()).toEqual(['g1:g1', 'h=state']);
  });

  it('keeps a plain entry that is appended meanwhile, and erases it once it is dropped', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const freeBytes = vi.fn(async () => Infinity);
    const file = await openInMemory(Object.assign(layer, { freeBytes }));
    const journal = encrypt(file);
    await file.append([loose('g', SECRET)]);
    freeBytes.mockImplementationOnce(() => file.append([entry('g', 1, SECRET)]).then(() => Infinity));
    await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
    expect(await replayed(journal)).toEqual(['g=state', `g1:${SECRET}`]);
    await journal.checkpoint('g', source('state'), DROP_ALL);
    expect(await searchLayer(layer, '/journal')).toEqual([keyId(NEW)]);
  });

  it('keeps an append whose write was in flight', async () => {
    const faults: MutableFaults = {};
    const fileLayer = faultyLayer(new ForgetfulFileLayer(seededRandom(1)), faults);
    const journal = await overwritePlainEntry(await openInMemory(fileLayer));
    const mayWrite = Promise.withResolvers<void>();
    faults.write = (bytes, put) => (delete faults.write, mayWrite.promise.then(() => put(bytes)));
    const calls = [journal.append([entry('g', 2)]), journal.keysInUse()];
    await nextTurn();
    mayWrite.resolve();
    await Promise.all(calls);
    await journal.close();
    expect(await replayed(encrypt(await openInMemory(fileLayer)))).toEqual(['g1:g1', 'g2:g2']);
  });

  it.each(seedsFor(12, 100))('keeps acknowledged appends if the power fails during it (seed %i)', async (seed) => {
    for (let step = 1; step < 20; step++) {
      const layer = new ForgetfulFileLayer(seededRandom(100 * seed + step));
      const journal = await overwritePlainEntry(
        await openFileJournal(journalOptions('/journal', { fileLayer: layer })),
      );
      layer.fault = { kind: 'crash', at: layer.operations + step };
      const acknowledged = ['g1:g1'];
      const appendUntilCrash = async (): Promise<void> => {
        for (let index = 2; ; index++) {
          await journal.append([entry('g', index)]);
          acknowledged.push(`g${index}:g${index}`);
        }
      };
      await Promise.allSettled([journal.keysInUse(), appendUntilCrash()]);
      layer.powerLoss();
      const recovered = await replayed(encrypt(await openInMemory(layer)));
      expect(recovered.slice(0, acknowledged.length)).toEqual(acknowledged);
    }
  });

  it('delays an append until the segment that it ends is durable without its padding', async () => {
    const faults: MutableFaults = {};
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const journal = await overwritePlainEntry(await openInMemory(faultyLayer(layer, faults)));
    const [isSyncing, maySync] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    faults.truncate = () => {
      faults.sync = (sync) => (delete faults.sync, isSyncing.resolve(), maySync.promise.then(sync));
    };
    const listed = journal.keysInUse();
    await isSyncing.promise;
    const appended = journal.append([entry('g', 2)]);
    await nextTurn();
    const segments = (await layer.list('/journal')).filter((name) => name.startsWith('segment-'));
    delete faults.truncate;
    maySync.resolve();
    await Promise.all([listed, appended]);
    expect(segments).toHaveLength(1);
  });

  it.each(['an entry', 'a checkpoint'])('of %s survives a power loss once keysInUse() has resolved', async (kind) => {
    for (let seed = 1; seed <= 10; seed++) {
      const layer = new ForgetfulFileLayer(seededRandom(seed));
      const file = await openFileJournal(journalOptions('/journal', { fileLayer: layer }));
      if (kind === 'an entry') await overwritePlainEntry(file);
      else for (const writer of [file, encrypt(file)]) await writer.checkpoint('g', source(SECRET), DROP_ALL);
      await encrypt(file).keysInUse();
      layer.powerLoss();
      expect(await searchLayer(layer, '/journal')).toEqual([keyId(NEW)]);
    }
  });

  it('copies a segment once if keysInUse() is called twice at once, and again later', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const journal = await overwritePlainEntry(await openInMemory(layer));
    const lists = [...(await Promise.all([journal.keysInUse(), journal.keysInUse()])), await journal.keysInUse()];
    expect(lists).toEqual([[keyId(NEW)], [keyId(NEW)], [keyId(NEW)]]);
    expect(layer.syncs.filter((purpose) => purpose === 'stub-file')).toHaveLength(1);
  });

  it('delays `close` until the copy is finished', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const [isErasing, mayContinue] = [Promise.withResolvers<void>(), Promise.withResolvers<number>()];
    const freeBytes = (): Promise<number> => (isErasing.resolve(), mayContinue.promise);
    const journal = await overwritePlainEntry(await openInMemory(Object.assign(layer, { freeBytes })));
    const listed = journal.keysInUse();
    await isErasing.promise;
    const foundAtClose = journal.close().then(() => searchLayer(layer, '/journal'));
    await nextTurn();
    mayContinue.resolve(Infinity);
    expect([await foundAtClose, await listed]).toEqual([[keyId(NEW)], [keyId(NEW)]]);
  });

  it('leaves no file open after a copy has failed and another has succeeded', async () => {
    const openPaths: string[] = [];
    let isFull = false;
    const write: Faults['write'] = (bytes, put) =>
      isFull && Buffer.from(bytes).includes('QJSG') ? Promise.reject(systemError('ENOSPC')) : put(bytes);
    const fileLayer = faultyLayer(trackingLayer(openPaths), { write });
    const journal = await overwritePlainEntry(await openForTest(await temporaryDirectory(), { fileLayer }));
    isFull = true;
    expect(await journal.keysInUse()).toContain('plain');
    isFull = false;
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    await journal.close();
    expect(openPaths).toEqual([]);
  });

  it('fails `openFileJournal`, and leaves no file open, if the directory cannot be synced', async () => {
    const directory = await temporaryDirectory();
    await (await overwritePlainEntry(await openForTest(directory))).close();
    const openPaths: string[] = [];
    const syncDirectory: FileLayer['syncDirectory'] = (path, purpose) =>
      purpose === 'stub-directory' ? Promise.reject(systemError('EIO')) : nodeFileLayer.syncDirectory(path, purpose);
    const fileLayer = { ...trackingLayer(openPaths), syncDirectory };
    await expect(openForTest(directory, { fileLayer })).rejects.toThrow('EIO');
    expect(openPaths).toEqual([]);
  });

  it('changes no file, and a checkpoint leaves none open, once the journal has failed', async () => {
    const openPaths: string[] = [];
    const rename = vi.fn(nodeFileLayer.rename);
    const file = await openForTest(await temporaryDirectory(), { fileLayer: { ...trackingLayer(openPaths), rename } });
    const journal = await overwritePlainEntry(file);
    rename.mockClear().mockRejectedValueOnce(systemError('EIO'));
    await expect(journal.checkpoint('h', source(), DROP_ALL)).rejects.toThrow('EIO');
    expect(await file.eraseRetired()).toEqual(['plain']);
    await journal.close();
    expect([rename.mock.calls.length, openPaths]).toEqual([1, []]);
  });

  it('does not replace a segment that has a damaged record', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const file = await openInMemory(layer);
    const journal = await overwritePlainEntry(file);
    const content = layer.content(segmentPath('/journal', 0));
    content[content.indexOf(SECRET)] = 0;
    await journal.checkpoint('h', source(), DROP_ALL);
    expect(layer.content(segmentPath('/journal', 0)).includes(MARKS.get(keyId(NEW))!)).toBe(true);
  });

  it('does not fail a checkpoint if the checkpoint of another group is unreadable', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const read = vi.fn();
    const file = await openInMemory(faultyLayer(layer, { read }));
    await encrypt(file).checkpoint('h', source(), DROP_ALL);
    const journal = await overwritePlainEntry(file);
    read.mockImplementationOnce(() => {
      throw systemError('EIO');
    });
    await journal.checkpoint('i', source(), DROP_ALL);
    expect(await searchLayer(layer, '/journal')).toEqual([keyId(NEW)]);
  });

  it('is pending, and keysInUse() lists plain, while a freed segment is in use', async () => {
    let isInUse = true;
    const rename: FileLayer['rename'] = (from, to) =>
      isInUse && to.includes('segment-')
        ? Promise.reject(new FileInUseError(to, undefined))
        : nodeFileLayer.rename(from, to);
    const fileLayer = { ...nodeFileLayer, rename };
    const file = await openForTest(await temporaryDirectory(), { fileLayer, segmentBytes: 4096 });
    const journal = encrypt(file);
    await file.append([entry('g', 1, LARGE)]);
    await journal.append([entry('h', 1)]);
    for (const writer of [file, journal]) await writer.checkpoint('g', source(SECRET), DROP_ALL);
    expect(await journal.keysInUse()).toEqual([keyId(NEW), 'plain'].sort());
    isInUse = false;
    await journal.checkpoint('g', source(SECRET), DROP_ALL);
    expect([await journal.keysInUse(), search(file.directory)]).toEqual([[keyId(NEW)], [keyId(NEW)]]);
  });

  it.each(['0', 'f'])(
    'is pending on a full disk, and keysInUse() lists a key id that begins with %s',
    async (digit) => {
      const keys = Array.from({ length: 256 }, (_, byte) => new Uint8Array(32).fill(7).fill(byte, 0, 1));
      const key = keys.find((candidate) => keyId(candidate).startsWith(digit))!;
      const layer = Object.assign(new ForgetfulFileLayer(seededRandom(1)), { freeBytes: async () => 0 });
      const file = await openInMemory(layer);
      for (const used of [key, NEW]) await encrypt(file, [used]).append([entry('g', 1)]);
      expect(await encrypt(file).keysInUse()).toEqual([keyId(key), keyId(NEW)].sort());
    },
  );
});

it('`useKeys` causes no unhandled rejection if the last append has failed', async () => {
  const layer = new ForgetfulFileLayer(seededRandom(1));
  const journal = encrypt(await openForTest('/journal', { fileLayer: layer }), [OLD]);
  layer.fault = { kind: 'fail', at: layer.operations + 1 };
  await expect(journal.append([entry('g', 1)])).rejects.toThrow();
  journal.useKeys({ keys: [NEW, OLD] });
  await nextTurn();
});

describe('without a change of encryption', () => {
  it('consecutive records share one range in memory', () => {
    const ranges: ProtectedRange[] = [];
    for (const position of [0, 10, 30]) addToRanges(ranges, 7, position, 10);
    expect(ranges).toEqual([{ protection: 7, base: 0, end: 40 }]);
  });

  it('keysInUse() rewrites no segment for dead records whose key has live records in another group', async () => {
    const fileLayer = new ForgetfulFileLayer(seededRandom(1));
    const file = await openForTest('/journal', { fileLayer });
    const journal = await overwritePlainEntry(file);
    await file.append([entry('h', 1)]);
    await journal.keysInUse();
    expect(fileLayer.syncs).not.toContain('stub-file');
  });

  it.each(['plain', 'encrypted', 'shared by both'])(
    'checkpoints rewrite no segment of a journal that is %s',
    async (kind) => {
      const fileLayer = new ForgetfulFileLayer(seededRandom(1));
      const file = await openForTest('/journal', { fileLayer });
      const journals = { a: kind === 'encrypted' ? encrypt(file) : file, b: kind === 'plain' ? file : encrypt(file) };
      for (let round = 0; round < 3; round++) {
        for (const [group, journal] of Object.entries(journals)) await journal.append([loose(group, SECRET)]);
        for (const [group, journal] of Object.entries(journals)) await journal.checkpoint(group, source(), DROP_ALL);
      }
      expect(fileLayer.syncs).not.toContain('stub-file');
      expect(file.status().segments).toBe(1);
    },
  );

  it('a checkpoint rewrites no segment for binary data that only begins like an encrypted record', async () => {
    const fileLayer = new ForgetfulFileLayer(seededRandom(1));
    const file = await openForTest('/journal', { fileLayer });
    await file.append([{ group: 'g', index: 1, data: new Uint8Array(100).fill(1).fill(0xc1, 0, 1) }]);
    await file.checkpoint('g', source(), DROP_ALL);
    expect(fileLayer.syncs).not.toContain('stub-file');
  });
});

/** Random writes under changing keys, with crashes. `model` holds the acknowledged contents. */
class History {
  readonly #random: () => number;
  readonly #layer: ForgetfulFileLayer;
  readonly #model = new MemoryJournal();
  readonly #lastIndexes = new Map<string, number>();
  #file!: FileJournal;
  #writer!: Journal;
  #count = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#layer = new ForgetfulFileLayer(this.#random);
  }

  async run(): Promise<void> {
    await this.#open();
    for (let round = 0; round < 8; round++) {
      if (round > 0) this.#writer = [this.#file, encrypt(this.#file, [OLD]), encrypt(this.#file)][this.#below(3)]!;
      for (let step = this.#below(12); step > 0; step--) {
        await Promise.all(GROUPS.map((group) => this.#write(group)));
        if (this.#below(4) === 0) await this.#check();
      }
      if (this.#below(2) === 0) await this.#crashWhileErasing();
      await this.#check();
    }
    const journal = encrypt(this.#file);
    for (const group of GROUPS) await journal.checkpoint(group, source(SECRET), DROP_ALL);
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    this.#layer.powerLoss();
    expect(await searchLayer(this.#layer, '/journal')).toEqual([keyId(NEW)]);
  }

  async #open(): Promise<void> {
    this.#file = await openFileJournal(journalOptions('/journal', { segmentBytes: 4096, fileLayer: this.#layer }));
    this.#writer = this.#file;
  }

  async #write(group: string): Promise<void> {
    const [choice, last] = [this.#below(10), this.#lastIndexes.get(group) ?? 0];
    const data = `${SECRET}${this.#count++}${'.'.repeat(this.#below(300))}`;
    const both = [this.#writer, this.#model];
    if (choice < 3) {
      const options = { keepFrom: Math.max(1, last + 1 - this.#below(2)), carry: [loose(group, data)] };
      await Promise.all(both.map((journal) => journal.checkpoint(group, source(data), options)));
    } else if (choice < 9) {
      const index = choice === 3 ? 0 : Math.max(1, choice === 4 ? last - this.#below(3) : last + 1);
      if (index > 0) this.#lastIndexes.set(group, index);
      await Promise.all(both.map((journal) => journal.append([entry(group, index, data)])));
    }
  }

  /** Replaces all records by checkpoints, and crashes at a random step of the last checkpoint. */
  async #crashWhileErasing(): Promise<void> {
    const journal = encrypt(this.#file, [[OLD], [NEW]][this.#below(2)]);
    const checkpoint = (target: Journal, group: string) =>
      target.checkpoint(group, source(SECRET), { keepFrom: (this.#lastIndexes.get(group) ?? 0) + 1, carry: [] });
    for (const group of GROUPS) await checkpoint(this.#model, group);
    for (const group of GROUPS.slice(1)) await checkpoint(journal, group);
    this.#layer.fault = { kind: 'crash', at: this.#layer.operations + 1 + this.#below(30) };
    await checkpoint(journal, GROUPS[0]!).catch(() => undefined);
    if (this.#below(2) === 0) this.#layer.powerLoss();
    else this.#layer.killProcess();
    await this.#open();
    await this.#checkFiles();
    await checkpoint(encrypt(this.#file), GROUPS[0]!);
  }

  async #check(): Promise<void> {
    await this.#checkFiles();
    expect((await replayed(encrypt(this.#file))).sort()).toEqual((await replayed(this.#model)).sort());
  }

  /** Also checks that the list is no longer than the live data needs. */
  async #checkFiles(): Promise<void> {
    const listed = await encrypt(this.#file).keysInUse();
    expect(await searchLayer(this.#layer, '/journal')).toEqual(listed);
    const liveData: Pick<Journal, 'replay'> = { replay: () => this.#file.replay() };
    expect(await encrypt(liveData as Journal).keysInUse()).toEqual(listed);
  }

  #below(limit: number): number {
    return Math.floor(this.#random() * limit);
  }
}

it.each(seedsFor(8, 300))('the files hold exactly the protections that keysInUse() lists (seed %i)', (seed) =>
  new History(seed).run(),
);
