import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { Journal, JournalRecord } from '../../src/core/journal.ts';
import { decryptReplay, EncryptedJournal, keyId, readKeyFile } from '../../src/entries/storage/encrypted.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { entry, loose, replayed, source } from './records.ts';
import { temporaryDirectory } from './temporary-journal.ts';

const OLD = new Uint8Array(32).fill(1);
const NEW = new Uint8Array(32).fill(2);
const FRAME = 64 * 1024;
const text = (data: Uint8Array | undefined): string => Buffer.from(data ?? []).toString('latin1');

/** Creates an encrypted journal. `below` is the underlying journal, which holds the ciphertext. */
function encrypted(below: Journal = new MemoryJournal(), keys = [OLD], acceptPlain = false) {
  return { below, journal: new EncryptedJournal(below, { keys, acceptPlain }) };
}

/** Overwrites entry 1 with a modified copy of its data. */
async function replace(below: Journal, change: (data: Uint8Array) => void): Promise<void> {
  const [record] = await below.read('g', 1, 1);
  const data = Uint8Array.from(record!.data);
  change(data);
  await below.append([{ ...record!, data }]);
}

describe('EncryptedJournal storage', () => {
  it('reports no directory or disk status when the underlying journal has none', () => {
    const { journal } = encrypted();
    expect([journal.directory, journal.status()]).toEqual([undefined, {}]);
  });

  it('stores no plaintext of records, checkpoints or carried records', async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1, 'secret')]);
    await journal.checkpoint('g', source('secret'), { keepFrom: 1, carry: [loose('g', 'secret')] });
    expect((await replayed(below)).join()).not.toContain('secret');
  });

  it('produces different ciphertexts for equal records', async () => {
    const { below, journal } = encrypted();
    await journal.append([loose('g', 'same'), loose('g', 'same')]);
    const stored = await replayed(below);
    expect(stored[0]).not.toBe(stored[1]);
  });

  it('adds 40 bytes to each record', async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1, 'four')]);
    expect((await below.read('g', 1, 1))[0]!.data.length).toBe(44);
  });
});

describe('EncryptedJournal tamper detection', () => {
  it.each([
    ['the salt', 6],
    ['the counter', 20],
    ['the data', 24],
    ['the tag', 30],
  ])('rejects a record with a flipped bit in %s', async (_, at) => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1, 'four')]);
    await replace(below, (data) => (data[at]! ^= 1));
    await expect(journal.read('g', 1, 1)).rejects.toMatchObject({ code: 'journal-damaged' });
  });

  it('rejects a truncated record', async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1, 'four')]);
    const [{ data }] = (await below.read('g', 1, 1)) as [JournalRecord];
    await below.append([{ group: 'g', index: 1, data: data.slice(0, 30) }]);
    await expect(journal.read('g', 1, 1)).rejects.toMatchObject({ code: 'journal-damaged' });
  });

  it.each([
    ['another index', { group: 'g', index: 2 }],
    ['another group', { group: 'h', index: 1 }],
    ['index 0, outside the log', { group: 'g', index: 0 }],
  ])('rejects a record that was moved to %s', async (_, place) => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1)]);
    const [record] = await below.read('g', 1, 1);
    await below.append([{ ...place, data: record!.data }]);
    await expect(replayed(journal)).rejects.toMatchObject({ code: 'journal-damaged' });
  });

  it.each([
    ['was truncated at a frame boundary', (data: Uint8Array) => data.slice(0, 18 + FRAME + 16)],
    [
      'has two frames swapped',
      (data: Uint8Array) => {
        const [head, first, second] = [0, 18, 18 + FRAME + 16].map((start, i) =>
          data.slice(start, i === 0 ? 18 : start + FRAME + 16),
        );
        return Buffer.concat([head!, second!, first!, data.slice(18 + 2 * (FRAME + 16))]);
      },
    ],
  ])('rejects a checkpoint that %s', async (_, change) => {
    const { below, journal } = encrypted();
    await journal.checkpoint('g', source('a'.repeat(FRAME), 'b'.repeat(FRAME), 'c'), { keepFrom: 1, carry: [] });
    const stored = (await below.readCheckpoint('g', 0, 1e9))!.data;
    async function* changed() {
      yield Uint8Array.from(change(stored));
    }
    await below.checkpoint('g', changed(), { keepFrom: 1, carry: [] });
    await expect(replayed(journal)).rejects.toMatchObject({ code: 'journal-damaged' });
    await expect(journal.readCheckpoint('g', FRAME - 1, 2)).rejects.toMatchObject({ code: 'journal-damaged' });
  });
});

describe('encrypted checkpoint sizes', () => {
  it.each([0, 1, FRAME - 1, FRAME, FRAME + 1, 2 * FRAME, 3 * FRAME + 5])(
    'round-trips a checkpoint of %i bytes',
    async (size) => {
      const { journal } = encrypted();
      const state = Array.from({ length: size }, (_, i) => String.fromCharCode(97 + (i % 26))).join('');
      await journal.checkpoint('g', source(state.slice(0, 1000), state.slice(1000)), { keepFrom: 1, carry: [] });
      expect(await replayed(journal)).toEqual([`g=${state}`]);
      for (const offset of [0, 1, FRAME - 1, FRAME, FRAME + 1, size, size + 1]) {
        const piece = await journal.readCheckpoint('g', offset, FRAME + 10);
        expect(piece!.size).toBe(size);
        expect(text(piece!.data)).toBe(state.slice(offset, offset + FRAME + 10));
      }
    },
  );
});

describe('encryption keys', () => {
  it('rotates keys while open, and needs the old key only until the next checkpoint', async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1)]);
    journal.useKeys({ keys: [NEW, OLD] });
    await journal.append([entry('g', 2)]);
    expect(await replayed(journal)).toEqual(['g1:g1', 'g2:g2']);
    expect(await journal.keysInUse()).toEqual([keyId(OLD), keyId(NEW)].sort());
    await journal.checkpoint('g', source('both'), { keepFrom: 2, carry: [] });
    expect(await journal.keysInUse()).toEqual([keyId(NEW)]);
    expect(await replayed(encrypted(below, [NEW]).journal)).toEqual(['g=both', 'g2:g2']);
  });

  it.each([...'fgh'])('lists a key as in use when only the checkpoint of group %s needs it', async (quiet) => {
    const { journal } = encrypted();
    for (const group of 'fgh') {
      journal.useKeys({ keys: group === quiet ? [OLD, NEW] : [NEW, OLD] });
      await journal.checkpoint(group, source('state'), { keepFrom: 1, carry: [] });
    }
    expect(await journal.keysInUse()).toEqual([keyId(OLD), keyId(NEW)].sort());
  });

  it('copies keys, so that the caller may wipe its buffers', async () => {
    const key = Buffer.from(OLD);
    const { below, journal } = encrypted(undefined, [key]);
    key.fill(0);
    await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
    expect(await replayed(encrypted(below).journal)).toEqual(['g=state']);
  });

  it('replays one group without the keys of other groups', async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('f', 1)]);
    journal.useKeys({ keys: [NEW] });
    await journal.append([entry('g', 1)]);
    for (const reader of [journal, decryptReplay(below, { keys: [NEW] })])
      expect(await replayed({ replay: () => reader.replay({ group: 'g' }) })).toEqual(['g1:g1']);
  });

  it("names a missing key's id in the error", async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1)]);
    const reading = replayed(encrypted(below, [NEW]).journal);
    await expect(reading).rejects.toMatchObject({ code: 'journal-key', message: expect.stringContaining(keyId(OLD)) });
  });

  it('does not leak key material in errors', () => {
    expect(() => new EncryptedJournal(new MemoryJournal(), { keys: [new Uint8Array(16).fill(7)] })).toThrow(
      /^keys is "16 bytes"; it must be keys of 32 random bytes$/,
    );
  });

  it("decryptReplay decrypts a backup's records", async () => {
    const { below, journal } = encrypted();
    await journal.append([entry('g', 1)]);
    expect(await replayed(decryptReplay(below, { keys: [OLD] }))).toEqual(['g1:g1']);
  });
});

describe('readKeyFile', () => {
  const [first, second] = [1, 2].map((seed) => Buffer.alloc(32, seed)) as [Buffer, Buffer];
  const write = async (text: string): Promise<string> => {
    const path = join(await temporaryDirectory(), 'keys');
    await writeFile(path, text);
    return path;
  };

  it.each([
    ['hexadecimal digits', `${first.toString('hex')}\n${second.toString('hex')}\n`],
    ['base64', `${first.toString('base64')}\n${second.toString('base64url')}`],
    [
      'a byte-order mark, CRLF, comments and capitals',
      `\uFEFF# new\r\n\r\n ${first.toString('hex').toUpperCase()} \r\n${second.toString('hex')}`,
    ],
  ])('accepts a key file with %s', async (_, text) => {
    expect(await readKeyFile(await write(text))).toEqual([first, second].map((key) => Uint8Array.from(key)));
  });

  it.each([
    [
      'reports the number of an invalid line without leaking its contents',
      `# mine\nsecret`,
      /^line 2 of .*keys is "6 characters"/,
    ],
    ['rejects a file without keys', '\n', /keys is "without keys"/],
  ])('%s', async (_, text, message) => {
    await expect(readKeyFile(await write(text))).rejects.toThrow(message);
  });
});

describe('encrypting an existing plaintext journal', () => {
  const plain = async (): Promise<Journal> => {
    const below = new MemoryJournal();
    await below.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
    await below.append([entry('g', 1)]);
    return below;
  };

  it('rejects plaintext data by default', async () => {
    const { journal } = encrypted(await plain());
    await expect(replayed(journal)).rejects.toMatchObject({ code: 'journal-plain' });
    await expect(journal.read('g', 1, 1)).rejects.toMatchObject({ code: 'journal-plain' });
    await expect(journal.readCheckpoint('g', 0, 9)).rejects.toMatchObject({ code: 'journal-plain' });
  });

  it('reads plaintext with `acceptPlain`, and is fully encrypted after the next checkpoint', async () => {
    const { below, journal } = encrypted(await plain(), [OLD], true);
    await journal.append([entry('g', 2)]);
    expect(await replayed(journal)).toEqual(['g=state', 'g1:g1', 'g2:g2']);
    expect(text((await journal.readCheckpoint('g', 2, 9))!.data)).toBe('ate');
    expect(await journal.keysInUse()).toEqual([keyId(OLD), 'plain'].sort());
    await journal.checkpoint('g', source('new'), { keepFrom: 2, carry: [] });
    expect(await replayed(encrypted(below).journal)).toEqual(['g=new', 'g2:g2']);
  });
});

describe('an encrypted checkpoint', () => {
  it('is read completely even if the underlying journal returns short reads', async () => {
    const { below, journal } = encrypted();
    const state = 'state of things '.repeat(10);
    await journal.checkpoint('g', source(state), { keepFrom: 1, carry: [] });
    const read = below.readCheckpoint.bind(below);
    below.readCheckpoint = (group, offset, maxBytes) => read(group, offset, Math.min(maxBytes, 50));
    expect(text((await journal.readCheckpoint('g', 0, 1000))?.data)).toBe(state);
  });

  it('preserves each chunk when the source reuses one buffer', async () => {
    async function* chunks(): AsyncIterable<Uint8Array> {
      const buffer = Buffer.alloc(2);
      for (const letter of 'abc') yield buffer.fill(letter);
    }
    const { journal } = encrypted();
    await journal.checkpoint('g', chunks(), { keepFrom: 1, carry: [] });
    expect(await replayed(journal)).toEqual(['g=aabbcc']);
  });
});

describe('a journal with acceptPlain', () => {
  it('rejects records and checkpoints encrypted with an unknown key', async () => {
    const { below, journal } = encrypted();
    await journal.checkpoint('g', source(), { keepFrom: 1, carry: [] });
    await journal.append([entry('g', 1, '')]);
    const wrong = encrypted(below, [NEW], true).journal;
    const refusal = { code: 'journal-key' };
    await expect(wrong.read('g', 1, 1)).rejects.toMatchObject(refusal);
    await expect(wrong.readCheckpoint('g', 0, 9)).rejects.toMatchObject(refusal);
    await expect(replayed(decryptReplay(below, { keys: [NEW], acceptPlain: true }))).rejects.toMatchObject(refusal);
  });

  const varied = (length: number, distinct = length) => Array.from({ length }, (_, at) => 200 + (at % distinct));
  const zeros = (length: number) => new Array<number>(length).fill(0);
  const text = [...Buffer.from('{"order":17,"state":"paid","by":"ann"}')];

  it.each([
    ['is too short', [...varied(16), ...zeros(21)]],
    ['has random bytes', varied(38)],
    ['has too high a counter', [...varied(16), 0, 1, ...zeros(20)]],
    ['has few distinct bytes', [...varied(16, 8), ...zeros(22)]],
    ['has text', text],
  ])('reads a plain record that begins like an encrypted one, but %s', async (_, rest) => {
    const { below, journal } = encrypted(undefined, [OLD], true);
    const record = { group: 'g', index: 1, data: Uint8Array.of(0xc1, 1, ...rest) };
    await below.append([record]);
    expect(await journal.read('g', 1, 1)).toEqual([record]);
  });

  it.each([
    ['is too short', varied(15)],
    ['has few distinct bytes', varied(38, 8)],
    ['has text', text],
  ])('reads a plain checkpoint that begins like an encrypted one, but %s', async (_, rest) => {
    const { below, journal } = encrypted(undefined, [OLD], true);
    const data = Uint8Array.of(0xc1, 1, ...rest);
    await below.checkpoint('g', Readable.from([data]), { keepFrom: 1, carry: [] });
    expect((await journal.readCheckpoint('g', 0, 99))?.data).toEqual(data);
  });

  it('rejects a record with a high counter that was encrypted with an unknown key', async () => {
    const { below, journal } = encrypted(undefined, [OLD], true);
    const data = Uint8Array.of(0xc1, 1, ...varied(15, 8), 65, 0, 0, ...varied(20));
    await below.append([{ group: 'g', index: 1, data }]);
    await expect(journal.read('g', 1, 1)).rejects.toMatchObject({ code: 'journal-key' });
  });
});

it('`read` returns consecutive entries when a checkpoint discards entries during the call', async () => {
  const { below, journal } = encrypted();
  await journal.append([1, 2, 3].map((index) => entry('g', index)));
  const read = below.read.bind(below);
  below.read = async (...args) => {
    const records = await read(...args);
    await journal.checkpoint('g', source('state'), { keepFrom: 3, carry: [] });
    return records;
  };
  expect((await journal.read('g', 1, 3, { maxBytes: 50 })).map(({ index }) => index)).toEqual([1]);
});

it('`readCheckpoint` decrypts a checkpoint that replaces an unencrypted checkpoint during the call', async () => {
  const { below, journal } = encrypted(undefined, [OLD], true);
  await below.checkpoint('g', source('old'), { keepFrom: 1, carry: [] });
  const read = below.readCheckpoint.bind(below);
  below.readCheckpoint = async (...args) => {
    const chunk = await read(...args);
    if (chunk?.sequence === 1) await journal.checkpoint('g', source('new'), { keepFrom: 1, carry: [] });
    return chunk;
  };
  expect(text((await journal.readCheckpoint('g', 0, 99))?.data)).toBe('new');
});

it.each([true, false, undefined])(
  '`claimFinalCheckpoint` delegates to the underlying journal, and defaults to false (underlying result: %s)',
  (answer) => {
    const { below, journal } = encrypted();
    if (answer !== undefined) below.claimFinalCheckpoint = () => answer;
    expect(journal.claimFinalCheckpoint()).toBe(answer === true);
  },
);

it('`read` returns the remaining entries of a range that exceeds the log at both ends', async () => {
  const { journal } = encrypted();
  await journal.append([1, 2, 3].map((index) => entry('g', index)));
  await journal.checkpoint('g', source('state'), { keepFrom: 2, carry: [] });
  expect((await journal.read('g', 1, 9, { maxBytes: 50 })).map(({ index }) => index)).toEqual([2, 3]);
});

it('`read` does not mix old and new entries when an append truncates the log during the call', async () => {
  const { journal } = encrypted();
  const entries = (indexes: number[], term: number) =>
    indexes.map((index) => ({ group: 'g', index, data: Uint8Array.of(term) }));
  await journal.append(entries([1, 2, 3], 1));
  const [records] = await Promise.all([journal.read('g', 1, Infinity), journal.append(entries([2, 3, 4], 2))]);
  expect(records.map(({ data }) => data[0])).toEqual([1, 1, 1]);
});
