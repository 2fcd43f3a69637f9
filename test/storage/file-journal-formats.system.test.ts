import { crc32 } from 'node:zlib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { seededRandom } from '../../src/core/random.ts';
import { openFileJournal } from '../../src/entries/storage/file.ts';
import { plant, removeMutant, type Mutant } from '../support/mutants.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, loose, replayed, source } from './records.ts';
import { markAsCrashed, journalOptions, withJournal } from './temporary-journal.ts';

const SEGMENT = 'segment-0000000000000000';
const CHECKPOINT = 'checkpoint-0000000001-g';
const HEADER_BYTES = 28;

/** Creates a crashed journal with a checkpoint and three separately synced entries. */
async function prepare(data?: string): Promise<ForgetfulFileLayer> {
  const fileLayer = new ForgetfulFileLayer(seededRandom(1));
  await withJournal(journalOptions('/journal', { fileLayer }), async (journal) => {
    await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [loose('g', 'vote')] });
    for (const index of [1, 2, 3]) await journal.append([entry('g', index, data)]);
  });
  await markAsCrashed(fileLayer);
  return fileLayer;
}

async function filesOf(layer: ForgetfulFileLayer): Promise<Record<string, string>> {
  const names = (await layer.list('/journal')).sort();
  return Object.fromEntries(names.map((name) => [name, layer.content(`/journal/${name}`).toString('base64')]));
}

function editFile(layer: ForgetfulFileLayer, name: string, edit: (content: Buffer) => Buffer | void): void {
  const content = Buffer.from(layer.content(`/journal/${name}`));
  layer.damage(`/journal/${name}`, edit(content) ?? content);
}

/** Returns the error from opening the journal, and asserts that no file changed. */
async function openError(layer: ForgetfulFileLayer): Promise<unknown> {
  const before = await filesOf(layer);
  const error = await openFileJournal(journalOptions('/journal', { fileLayer: layer })).then(
    () => expect.unreachable('it opened'),
    (reason: unknown) => reason,
  );
  expect(await filesOf(layer)).toEqual(before);
  return error;
}

function setVersion(header: Buffer): void {
  header.writeUInt32LE(2, 4);
  header.writeUInt32LE(crc32(header.subarray(0, 24)), 24);
}

/** Alters every frame's checksum, as if a different algorithm had computed it. */
function alterChecksums(segment: Buffer): void {
  for (let at = HEADER_BYTES; at < segment.length; at += 29 + segment[at + 28]! + segment.readUInt32LE(at + 4)) {
    segment[at]! ^= 1;
  }
}

function withFacts(checkpoint: Buffer, more: object): Buffer {
  const start = checkpoint.length - 12 - checkpoint.readUInt32LE(checkpoint.length - 12);
  const facts = JSON.parse(checkpoint.subarray(start, -12).toString()) as object;
  const json = Buffer.from(JSON.stringify({ ...facts, ...more }));
  const trailer = Buffer.from(checkpoint.subarray(-12));
  trailer.writeUInt32LE(json.length, 0);
  trailer.writeUInt32LE(crc32(json), 4);
  return Buffer.concat([checkpoint.subarray(0, start), json, trailer]);
}

describe('a journal written by a newer version', () => {
  const later = { code: 'journal-mismatch', message: expect.stringContaining('newer version of quorate') };

  it('rejects a newer format in journal.json, whatever its other fields are', async () => {
    const layer = await prepare();
    await layer.open(`/journal/${SEGMENT}.temporary`, 'create');
    layer.damage('/journal/journal.json', Buffer.from('{ "format": 2, "owner": "c/a" }'));
    expect(await openError(layer)).toMatchObject({ ...later, path: '/journal/journal.json' });
  });

  it('rejects a segment with a newer version', async () => {
    const layer = await prepare();
    editFile(layer, SEGMENT, setVersion);
    expect(await openError(layer)).toMatchObject({ ...later, path: `/journal/${SEGMENT}` });
  });

  it('reports a version mismatch, not corruption, for a newer segment with different frames', async () => {
    const layer = await prepare();
    editFile(layer, SEGMENT, (segment) => (setVersion(segment), alterChecksums(segment)));
    expect(await openError(layer)).toMatchObject({ ...later, path: `/journal/${SEGMENT}` });
  });

  it('rejects a checkpoint with a newer format', async () => {
    const layer = await prepare();
    editFile(layer, CHECKPOINT, (checkpoint) => withFacts(checkpoint, { format: 2 }));
    expect(await openError(layer)).toMatchObject({ ...later, path: `/journal/${CHECKPOINT}` });
  });

  it('rejects a newer-format checkpoint even if an older checkpoint still exists', async () => {
    const layer = await prepare();
    const older = Buffer.from(layer.content(`/journal/${CHECKPOINT}`));
    await layer.open('/journal/checkpoint-0000000002-g', 'create');
    const newer = withFacts(older, { sequence: 2, format: 2 });
    layer.damage('/journal/checkpoint-0000000002-g', newer);
    expect(await openError(layer)).toMatchObject(later);
  });
});

describe('a future version that supports a newer format', () => {
  const later: Mutant = {
    name: 'a later version of the file journal',
    suite: 'test/storage/file-journal-formats.system.test.ts',
    file: 'storage/file/format.ts',
    find: 'NEWEST_FORMAT = 1',
    replace: 'NEWEST_FORMAT = 2',
  };
  let next: { readonly openFileJournal: typeof openFileJournal };

  beforeAll(async () => {
    next = (await import(`${plant(later)}entries/storage/file.ts`)) as typeof next;
  });
  afterAll(() => removeMutant(later));

  async function write(layer: ForgetfulFileLayer, index: number): Promise<void> {
    const journal = await next.openFileJournal(journalOptions('/journal', { fileLayer: layer, segmentBytes: 4096 }));
    await journal.append([entry('g', index, 'x'.repeat(5000))]);
    await journal.checkpoint('g', source('later'), { keepFrom: index, carry: [] });
    await journal.append([entry('g', index + 1)]);
    await journal.close();
  }

  it("keeps writing the journal's existing format, so that a downgrade works", async () => {
    const layer = await prepare();
    await write(layer, 4);
    await withJournal(journalOptions('/journal', { fileLayer: layer }), async (journal) => {
      expect(await journal.read('g', 4, 9)).toMatchObject([{ index: 4 }, { index: 5 }]);
    });
  });

  it('writes the newer format once journal.json selects that format', async () => {
    const layer = await prepare();
    editFile(layer, 'journal.json', (content) => {
      const { checksum: _, ...metadata } = JSON.parse(content.toString()) as Record<string, unknown>;
      metadata['format'] = 2;
      return Buffer.from(JSON.stringify({ ...metadata, checksum: crc32(JSON.stringify(metadata)) }));
    });
    await write(layer, 4);
    await write(layer, 6);
    expect(await openError(layer)).toMatchObject({ code: 'journal-mismatch', path: '/journal/journal.json' });
    const last = (await layer.list('/journal'))
      .filter((name) => name.startsWith('segment'))
      .sort()
      .at(-1)!;
    expect(layer.content(`/journal/${last}`).readUInt32LE(4)).toBe(2);
  });
});

describe('damage that a torn write cannot explain', () => {
  it.each([
    { what: 'short', data: 'acknowledged' },
    { what: 'sectors of zeros', data: '\0'.repeat(5000) },
  ])('refuses to open when every record has a wrong checksum ($what)', async ({ data }) => {
    const layer = await prepare(data);
    editFile(layer, SEGMENT, alterChecksums);
    const error = { code: 'journal-corrupt', path: `/journal/${SEGMENT}`, offset: HEADER_BYTES };
    expect(await openError(layer)).toMatchObject(error);
  });

  it('refuses to open when record headers are unrecognizable', async () => {
    const layer = await prepare();
    editFile(layer, SEGMENT, (segment) =>
      Buffer.concat([segment.subarray(0, HEADER_BYTES), Buffer.alloc(200, 'later')]),
    );
    expect(await openError(layer)).toMatchObject({ code: 'journal-corrupt', offset: HEADER_BYTES });
  });

  it('refuses to open when a checkpoint depends on a truncated record', async () => {
    const layer = await prepare();
    await withJournal(journalOptions('/journal', { fileLayer: layer }), (journal) =>
      journal.checkpoint('g', source('state'), { keepFrom: 3, carry: [] }),
    );
    editFile(layer, SEGMENT, (segment) => segment.subarray(0, -1));
    expect(await openError(layer)).toMatchObject({ code: 'journal-missing-file' });
  });
});

it('a file journal truncates a torn write, and keeps the earlier acknowledged records', async () => {
  const layer = await prepare();
  editFile(layer, SEGMENT, (segment) => segment.subarray(0, -1));
  expect(await withJournal(journalOptions('/journal', { fileLayer: layer }), replayed)).toEqual([
    'g=state',
    'g0:vote',
    'g1:g1',
    'g2:g2',
  ]);
});
