import { expect, it } from 'vitest';
import { EncryptedJournal } from '../../../src/entries/storage/encrypted.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { checkpoint } from '../../../src/host/driver/checkpoint.ts';
import { replayGroup } from '../../../src/host/driver/replay-group.ts';
import { entry, source } from '../../storage/records.ts';

async function replay(journal: MemoryJournal): Promise<string[]> {
  const seen: string[] = [];
  const note = (data: Uint8Array) => seen.push(Buffer.from(data).toString());
  await replayGroup(
    journal,
    'g',
    ({ data }) => note(data),
    async (chunks) => {
      for await (const chunk of chunks) note(chunk);
    },
  );
  return seen;
}

it('`replayGroup` skips the records and checkpoints of other groups', async () => {
  const journal = new MemoryJournal();
  for (const group of 'fgh') {
    await journal.checkpoint(group, source(group), { keepFrom: 1, carry: [] });
    await journal.append([entry(group, 1)]);
  }
  const all = journal.replay();
  journal.replay = () => all;
  expect(await replay(journal)).toEqual(['g', 'g1']);
});

it.each(['record', 'checkpoint'])(
  '`replayGroup` rejects with `journal-key` when it reads an encrypted %s',
  async (kind) => {
    const below = new MemoryJournal();
    const journal = new EncryptedJournal(below, { keys: [new Uint8Array(32)] });
    if (kind === 'record') await journal.append([entry('g', 1)]);
    else await journal.checkpoint('g', source('state'), { keepFrom: 1, carry: [] });
    await expect(replay(below)).rejects.toMatchObject({ code: 'journal-key' });
  },
);

it('`replayGroup` waits for a checkpoint in progress, even after a second checkpoint was rejected', async () => {
  const journal = new MemoryJournal();
  async function* slowly() {
    for (let turn = 0; turn < 3; turn++) await new Promise((resolve) => setImmediate(resolve));
    yield* source('state');
  }
  const options = { keepFrom: 1, carry: [] };
  const first = checkpoint(journal, 'g', slowly(), options);
  await expect(checkpoint(journal, 'g', source('other'), options)).rejects.toThrow();
  expect(await replay(journal)).toEqual(['state']);
  await first;
});
