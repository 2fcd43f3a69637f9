import { describe, expect, it } from 'vitest';
import { isQuorateError } from '../../src/core/errors.ts';
import { seededRandom } from '../../src/core/random.ts';
import { JournalError } from '../../src/entries/storage/file.ts';
import { encodeFrame } from '../../src/storage/file/record-format.ts';
import { budget } from '../support/budget.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, loose, replayed, source } from './records.ts';
import { markAsCrashed, journalOptions, withJournal } from './temporary-journal.ts';

const SEGMENT = '/journal/segment-0000000000000000';
const HEADER_BYTES = 28;
const FRAME_BYTES = 29 + 1 + 20;
/** Twenty bytes, none of them zero. */
const content = (index: number): string => `entry ${index} `.padEnd(20, '.');
const expected = (count: number): string[] => Array.from({ length: count }, (_, i) => `g${i + 1}:${content(i + 1)}`);

/** Creates a journal on a simulated disk with `count` equal-sized entries, appended together or one by one. */
async function prepare(count: number, together: boolean): Promise<{ layer: ForgetfulFileLayer; intact: Buffer }> {
  const layer = new ForgetfulFileLayer(seededRandom(1));
  await withJournal(journalOptions('/journal', { fileLayer: layer }), async (journal) => {
    const records = Array.from({ length: count }, (_, i) => entry('g', i + 1, content(i + 1)));
    if (together) return journal.append(records);
    for (const record of records) await journal.append([record]);
  });
  return { layer, intact: Buffer.from(layer.content(SEGMENT)) };
}

/** Reopens the journal as after a crash. Returns its contents, or the `JournalError`. */
async function outcome(layer: ForgetfulFileLayer): Promise<string[] | JournalError> {
  await markAsCrashed(layer).catch(() => undefined); // some tests damage the metadata
  try {
    return await withJournal(journalOptions('/journal', { fileLayer: layer }), replayed);
  } catch (error) {
    if (error instanceof JournalError) return error;
    throw error;
  }
}

function flip(bytes: Buffer, at: number, mask = 0xff): Buffer {
  const copy = Buffer.from(bytes);
  copy[at] = (copy[at] as number) ^ mask;
  return copy;
}

describe.each([
  { how: 'one append', together: true },
  { how: 'an append each', together: false },
])('a file journal with records written in $how', ({ together }) => {
  it('keeps all complete records and accepts appends, wherever the file is truncated', async () => {
    const { layer, intact } = await prepare(4, together);
    for (let size = 0; size <= intact.length; size += budget(7, 1)) {
      layer.damage(SEGMENT, intact.subarray(0, size));
      const whole = Math.max(0, Math.floor((size - HEADER_BYTES) / FRAME_BYTES));
      expect(await outcome(layer), `cut at ${size}`).toEqual(expected(whole));
      await withJournal(journalOptions('/journal', { fileLayer: layer }), (journal) =>
        journal.append([entry('g', whole + 1, content(whole + 1))]),
      );
      expect(await outcome(layer), `after an append behind the cut at ${size}`).toEqual(expected(whole + 1));
    }
  });

  it('discards trailing zeros', async () => {
    const { layer, intact } = await prepare(3, together);
    for (const tail of [Buffer.alloc(1), Buffer.alloc(5000)]) {
      layer.damage(SEGMENT, Buffer.concat([intact, tail]));
      expect(await outcome(layer)).toEqual(expected(3));
    }
    const zeroed = Buffer.from(intact).fill(0, HEADER_BYTES + 2 * FRAME_BYTES + 7);
    layer.damage(SEGMENT, zeroed);
    expect(await outcome(layer)).toEqual(expected(2));
  });

  it('refuses to open a segment with trailing garbage, and leaves it unchanged', async () => {
    const { layer, intact } = await prepare(3, together);
    for (const tail of [Buffer.alloc(700, 0xa7), Buffer.from(intact.subarray(28))]) {
      const longer = Buffer.concat([intact, tail]);
      layer.damage(SEGMENT, longer);
      expect(await outcome(layer)).toMatchObject({ code: 'journal-corrupt', path: SEGMENT, offset: intact.length });
      expect(layer.content(SEGMENT).equals(longer)).toBe(true);
    }
  });

  it('refuses to open when any byte before the last record is damaged, and changes nothing', async () => {
    const { layer, intact } = await prepare(4, together);
    for (let at = 0; at < intact.length - FRAME_BYTES; at += 1) {
      const damaged = flip(intact, at, 1 << (at % 8));
      layer.damage(SEGMENT, damaged);
      const frame = Math.floor((at - HEADER_BYTES) / FRAME_BYTES);
      const offset = at < HEADER_BYTES ? 0 : HEADER_BYTES + frame * FRAME_BYTES;
      expect(await outcome(layer), `byte ${at}`).toMatchObject({ code: 'journal-corrupt', path: SEGMENT, offset });
      expect(layer.content(SEGMENT).equals(damaged)).toBe(true);
    }
  });

  it('refuses a corrupt last record, unless its length points past the end of the file', async () => {
    const { layer, intact } = await prepare(4, together);
    const start = intact.length - FRAME_BYTES;
    for (let at = start; at < intact.length; at += 1) {
      layer.damage(SEGMENT, flip(intact, at));
      const isLength = at >= start + 4 && at < start + 8;
      const refused = { code: 'journal-corrupt', offset: start };
      expect(await outcome(layer), `byte ${at}`).toEqual(isLength ? expected(3) : expect.objectContaining(refused));
    }
  });
});

describe('a file journal with damaged files', () => {
  it('reports the file, the offset and how to recover', async () => {
    const { layer, intact } = await prepare(3, false);
    layer.damage(SEGMENT, flip(intact, HEADER_BYTES + 40));
    const error = (await outcome(layer)) as JournalError;
    expect(error.message).toContain(`${SEGMENT} is corrupt at byte ${HEADER_BYTES}`);
    expect(error.message).toContain('Do not put an older copy in its place');
    expect(isQuorateError(error, 'journal-corrupt')).toBe(true);
  });

  it('does not mistake a forged frame inside a payload for a real frame', async () => {
    const { layer } = await prepare(2, false);
    const position = 2 * FRAME_BYTES + 29 + 1;
    const forged = Buffer.alloc(FRAME_BYTES);
    encodeFrame(forged, 0, entry('g', 9, content(9)), { position, batchStart: position, salt: 0 });
    await withJournal(journalOptions('/journal', { fileLayer: layer }), (journal) =>
      journal.append([{ group: 'g', index: 3, data: new Uint8Array(forged) }]),
    );
    layer.damage(SEGMENT, layer.content(SEGMENT).subarray(0, -1));
    expect(await outcome(layer)).toEqual(expected(2));
  });

  it('treats a zeroed sector as a torn write only if the sector is part of the last write', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    const options = journalOptions('/journal', { fileLayer: layer });
    const batch = Array.from({ length: 60 }, (_, i) => entry('g', i + 2, content(i + 2)));
    await withJournal(options, async (journal) => {
      await journal.append([entry('g', 1, content(1))]);
      await journal.append(batch);
    });
    const torn = Buffer.from(layer.content(SEGMENT)).fill(0, 1024, 1536);
    layer.damage(SEGMENT, torn);
    const whole = Math.floor((1024 - HEADER_BYTES) / FRAME_BYTES);
    expect(await outcome(layer)).toEqual(expected(whole));

    const proven = await prepare(60, false);
    proven.layer.damage(SEGMENT, Buffer.from(proven.intact).fill(0, 1024, 1536));
    expect(await outcome(proven.layer)).toMatchObject({ code: 'journal-corrupt' });
  });

  it('refuses to open if a segment before the last is truncated, corrupt or missing', async () => {
    const { layer, segments } = await manySegments();
    const second = `/journal/${segments[1]}`;
    const intact = Buffer.from(layer.content(second));
    for (const damaged of [intact.subarray(0, -1), flip(intact, intact.length - 1), flip(intact, 3)]) {
      layer.damage(second, damaged);
      expect(await outcome(layer)).toMatchObject({ code: 'journal-corrupt' });
    }
    layer.damage(second, intact);
    expect(await outcome(layer)).toHaveLength(100);
    await layer.rename(second, '/journal/elsewhere');
    expect(await outcome(layer)).toMatchObject({ code: 'journal-missing-file', path: second });
    await layer.rename('/journal/elsewhere', second);
    await layer.remove(`/journal/${segments[0]}`);
    expect(await outcome(layer)).toMatchObject({ code: 'journal-missing-file', path: `/journal/${segments[0]}` });
  });

  it('reports `journal-corrupt` for a corrupted or truncated checkpoint', async () => {
    const layer = new ForgetfulFileLayer(seededRandom(1));
    await withJournal(journalOptions('/journal', { fileLayer: layer }), async (journal) => {
      await journal.append([entry('g', 1)]);
      await journal.checkpoint('g', source('state of things'), { keepFrom: 1, carry: [loose('g', 'vote')] });
    });
    const path = '/journal/checkpoint-0000000001-g';
    const intact = Buffer.from(layer.content(path));
    for (let at = 0; at < intact.length; at += 1) {
      layer.damage(path, flip(intact, at));
      expect(await outcome(layer), `byte ${at}`).toMatchObject({ code: 'journal-corrupt', path });
      layer.damage(path, intact.subarray(0, at));
      expect(await outcome(layer), `cut at ${at}`).toMatchObject({ code: 'journal-corrupt', path });
    }
    const noFacts = Buffer.concat([intact.subarray(0, -12), Buffer.alloc(8), intact.subarray(-4)]);
    layer.damage(path, noFacts);
    expect(await outcome(layer)).toMatchObject({ code: 'journal-corrupt', path });
  });

  it('refuses a directory whose metadata are missing or damaged', async () => {
    const { layer } = await prepare(1, true);
    const metadata = Buffer.from(layer.content('/journal/journal.json'));
    for (const content of ['', '{}', 'null', metadata.subarray(0, -3)]) {
      layer.damage('/journal/journal.json', Buffer.from(content));
      expect(await outcome(layer)).toMatchObject({ code: 'journal-corrupt', path: '/journal/journal.json' });
    }
    await layer.remove('/journal/journal.json');
    expect(await outcome(layer)).toMatchObject({ code: 'journal-missing-file', path: '/journal/journal.json' });
  });

  it('detects a change to any significant metadata byte, and truncates no segment', async () => {
    const { layer, intact } = await prepare(2, false);
    const path = '/journal/journal.json';
    const metadata = Buffer.from(layer.content(path));
    for (let at = 0; at < metadata.length; at += 1) {
      layer.damage(path, flip(metadata, at, 1));
      const refused = await outcome(layer);
      if (Array.isArray(refused)) expect(refused, `byte ${at}: white space`).toEqual(expected(2));
      else expect(refused.code, `byte ${at}`).toMatch(/^journal-(corrupt|mismatch)$/);
      expect(layer.content(SEGMENT), `byte ${at}`).toEqual(intact);
    }
  });

  it('notices damage that happens while it is open', async () => {
    const { layer, intact } = await prepare(2, true);
    await withJournal(journalOptions('/journal', { fileLayer: layer }), async (journal) => {
      layer.damage(SEGMENT, flip(intact, intact.length - 1));
      await expect(journal.read('g', 1, 2)).rejects.toMatchObject({ code: 'journal-corrupt' });
      await expect(replayed(journal)).rejects.toMatchObject({ code: 'journal-corrupt' });
      layer.damage(SEGMENT, intact.subarray(0, -5));
      await expect(journal.read('g', 1, 2)).rejects.toMatchObject({ code: 'journal-corrupt' });
      await expect(replayed(journal)).rejects.toMatchObject({ code: 'journal-corrupt' });
    });
  });
});

async function manySegments(): Promise<{ layer: ForgetfulFileLayer; segments: string[] }> {
  const layer = new ForgetfulFileLayer(seededRandom(1));
  await withJournal(journalOptions('/journal', { fileLayer: layer, segmentBytes: 4096 }), async (journal) => {
    for (let index = 1; index <= 100; index += 1) await journal.append([entry('g', index, 'x'.repeat(200))]);
  });
  const names = await layer.list('/journal');
  return { layer, segments: names.filter((name) => name.startsWith('segment')).sort() };
}

describe('a file journal with intact but misplaced files', () => {
  it('refuses to open if an older checkpoint replaces the newest', async () => {
    const { layer } = await prepare(3, true);
    await withJournal(journalOptions('/journal', { fileLayer: layer }), async (journal) => {
      await journal.checkpoint('g', source('old'), { keepFrom: 1, carry: [] });
      await layer.rename('/journal/checkpoint-0000000001-g', '/journal/aside');
      await (await layer.open('/journal/checkpoint-0000000001-g', 'create')).close();
      await journal.checkpoint('g', source('new'), { keepFrom: 1, carry: [] });
    });
    const path = '/journal/checkpoint-0000000002-g';
    await layer.remove(path);
    await layer.rename('/journal/aside', '/journal/checkpoint-0000000001-g');
    expect(await outcome(layer)).toMatchObject({ code: 'journal-missing-file', path });
  });

  it('reports overlapping segments as corrupt without deleting the later segment', async () => {
    const { layer, segments } = await manySegments();
    const path = `/journal/${segments.at(-2)}`;
    layer.damage(path, Buffer.concat([layer.content(path), Buffer.alloc(10)]));
    expect(await outcome(layer)).toMatchObject({ code: 'journal-corrupt', path });
    expect(await layer.list('/journal')).toContain(segments.at(-1));
  });

  it("rejects a segment that has another segment's header", async () => {
    const { layer, segments } = await manySegments();
    const path = `/journal/${segments[1]}`;
    const header = layer.content(SEGMENT).subarray(0, HEADER_BYTES);
    layer.damage(path, Buffer.concat([header, layer.content(path).subarray(HEADER_BYTES)]));
    expect(await outcome(layer)).toMatchObject({ code: 'journal-corrupt', path, offset: 0 });
  });
});

it('a file journal treats a zeroed first sector as a torn write only if no later write follows', async () => {
  const outcomes = [];
  for (const together of [true, false]) {
    const { layer, intact } = await prepare(20, together);
    layer.damage(SEGMENT, intact.fill(0, 0, 512));
    outcomes.push(await outcome(layer));
  }
  expect(outcomes).toMatchObject([[], { code: 'journal-corrupt', offset: 0 }]);
});
