import { readdirSync, readFileSync } from 'node:fs';
import fs from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Journal } from '../../../src/base/core/journal.js';
import { seededRandom } from '../../../src/base/core/random.js';
import { deferred } from '../../../src/base/waiting/index.js';
import { EncryptedJournal, keyId } from '../../../src/entries/storage/encrypted.js';
import { backupFileJournal, openFileJournal, type FileJournal } from '../../../src/entries/storage/file.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import { FileInUseError, type FileLayer } from '../../../src/io/storage/file/file-layer.js';
import { freeze } from '../../../src/io/storage/file/frozen-files.js';
import { load } from '../../../src/io/storage/file/inspect.js';
import { nodeFileLayer } from '../../../src/io/storage/file/node-file-layer.js';
import { replay } from '../../../src/io/storage/file/replay.js';
import { seedsFor } from '../../support/budget.js';
import { systemError } from './faulty-layer.js';
import { ForgetfulFileLayer } from './forgetful-file-layer.js';
import { entry, loose, replayed, source } from './records.js';
import { journalOptions, openForTest, temporaryDirectory } from './temporary-journal.js';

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

  it('keysInUse() lists records that it cannot erase because the journal closed during the call', async () => {
    const journal = await overwritePlainEntry(await openForTest(await temporaryDirectory()));
    const listed = journal.keysInUse();
    await journal.close();
    expect(await listed).toContain('plain');
  });

  it('keysInUse() waits until a checkpoint that is already current has removed the old checkpoint', async () => {
    const [isCurrent, mayClose] = [deferred(), deferred()];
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

describe('without a change of encryption', () => {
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
