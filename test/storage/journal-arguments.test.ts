import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import type { Journal, ReplayItem } from '../../src/core/journal.ts';
import { seededRandom } from '../../src/core/random.ts';
import {
  backupFileJournal,
  inspectFileJournal,
  openFileJournal,
  openJournalBackup,
} from '../../src/entries/storage/file.ts';
import { MemoryJournal } from '../../src/entries/storage/memory.ts';
import { catchWarnings } from '../support/warnings.ts';
import { ForgetfulFileLayer } from './forgetful-file-layer.ts';
import { entry, replayed, source } from './records.ts';
import { journalOptions } from './temporary-journal.ts';

const KEEP = { keepFrom: 1, carry: [] };
const text = (data: string): Buffer => Buffer.from(data);

const journals: [string, () => Promise<Journal>][] = [
  ['a memory journal', async () => new MemoryJournal()],
  [
    'a file journal',
    () => openFileJournal(journalOptions('/journal', { fileLayer: new ForgetfulFileLayer(seededRandom(1)) })),
  ],
];

/** A journal as called from untyped JavaScript. */
type UntypedJournal = Record<
  'append' | 'read' | 'checkpoint' | 'readCheckpoint',
  (...args: unknown[]) => Promise<unknown>
> & {
  replay(options: unknown): AsyncIterable<ReplayItem>;
};

/** Invalid calls, each with the option that its error must name. */
const INVALID_CALLS: [string, string, (journal: UntypedJournal) => Promise<unknown>][] = [
  ['a record in place of a list', 'records', (journal) => journal.append(entry('g', 1))],
  ['no records', 'records', (journal) => journal.append()],
  ['a record that is null', 'group', (journal) => journal.append([null])],
  ['data that is text', 'data', (journal) => journal.append([{ group: 'g', index: 1, data: 'text' }])],
  ['a read without a group', 'group', (journal) => journal.read(undefined, 1, 2)],
  [
    'a replay of a group that is a number',
    'group',
    (journal) => replayed({ replay: () => journal.replay({ group: 7 }) }),
  ],
  ['a checkpoint with an invalid `carry`', 'carry', (journal) => journal.checkpoint('g', source('x'), { keepFrom: 1 })],
  ['a checkpoint without chunks', 'chunks', (journal) => journal.checkpoint('g', undefined, KEEP)],
  ['a checkpoint of strings', 'a chunk', (journal) => journal.checkpoint('g', ['x'], KEEP)],
  ['a checkpoint chunk without a group', 'group', (journal) => journal.readCheckpoint(undefined, 0, 1)],
];

describe.each(journals)('%s', (_, open) => {
  it.each(INVALID_CALLS)('rejects %s with an error that names %s, and stays usable', async (_what, option, call) => {
    await using journal = await open();
    await expect(call(journal as unknown as UntypedJournal)).rejects.toMatchObject({ code: 'invalid-option', option });
    await journal.append([entry('g', 1)]);
    expect(await replayed(journal)).toEqual(['g1:g1']);
  });

  it('accepts a Uint8Array from another realm', async () => {
    await using journal = await open();
    const data = runInNewContext('new Uint8Array([65, 66])') as Uint8Array;
    await journal.append([{ group: 'g', index: 1, data }]);
    expect(await replayed(journal)).toEqual(['g1:AB']);
  });

  it('accepts an array of chunks, and chunks that reuse one buffer', async () => {
    await using journal = await open();
    await journal.checkpoint('g', [text('a'), text('b')] as unknown as AsyncIterable<Uint8Array>, KEEP);
    expect(await replayed(journal)).toEqual(['g=ab']);
    async function* reused(): AsyncGenerator<Uint8Array> {
      const chunk = text('?');
      for (const letter of 'xyz') {
        chunk.write(letter);
        yield chunk;
      }
    }
    await journal.checkpoint('g', reused(), KEEP);
    expect(await replayed(journal)).toEqual(['g=xyz']);
  });
});

it('journal functions name the invalid argument in their errors', async () => {
  catchWarnings();
  const [none, seven] = [undefined, 7] as unknown as [string, string];
  await expect(inspectFileJournal(none)).rejects.toMatchObject({ code: 'invalid-option', option: 'directory' });
  await expect(openJournalBackup(seven)).rejects.toMatchObject({ code: 'invalid-option', option: 'directory' });
  await expect(backupFileJournal('/journal', none)).rejects.toMatchObject({ code: 'invalid-option', option: 'target' });
  await expect(openFileJournal('/journal' as never)).rejects.toMatchObject({ option: 'directory' });
});
