import fs from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openFileJournal } from '../../src/entries/storage/file.ts';
import { DirectoryFiles } from '../../src/services/stream/node/files.ts';
import { withDescriptor } from '../../src/storage/file/descriptors.ts';

const errorOf = (code: string): Error => Object.assign(new Error(code), { code });

/** Returns a new directory. Until the test ends, every third operation that needs a descriptor fails. */
async function directoryDuring(code: string): Promise<string> {
  const directory = await fs.mkdtemp(join(tmpdir(), 'quorate-descriptors-'));
  let calls = 0;
  const spies = (['open', 'readdir'] as const).map((name) => {
    const real = fs[name] as (...values: unknown[]) => Promise<never>;
    const failing = (...values: unknown[]) => (calls++ % 3 === 0 ? Promise.reject(errorOf(code)) : real(...values));
    return vi.spyOn(fs, name).mockImplementation(failing);
  });
  syncBuiltinESMExports();
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore();
    syncBuiltinESMExports();
    return fs.rm(directory, { recursive: true });
  });
  return directory;
}

it.each(['EMFILE', 'ENFILE'])('a journal opens, appends and checkpoints through a passing %s', async (code) => {
  const options = { directory: await directoryDuring(code), cluster: 'c', node: 'a' };
  for (const index of [1, 2]) {
    await using journal = await openFileJournal(options);
    await journal.append([{ group: 'g', index, data: Uint8Array.of(index) }]);
    await journal.checkpoint('g', Readable.from([Uint8Array.of(index)]), { keepFrom: index, carry: [] });
  }
  await using journal = await openFileJournal(options);
  expect(journal.groupsWithData()).toEqual(['g']);
});

it("a stream's files are written and synced through a passing EMFILE", async () => {
  const files = new DirectoryFiles(await directoryDuring('EMFILE'));
  for (const name of ['a', 'b', 'c']) await files.write(name, 0, Uint8Array.of(7));
  await files.sync(['a', 'b', 'c']);
  await files.list();
  expect(await files.read('a', 0, 1)).toEqual(Uint8Array.of(7));
  await files.close();
});

it('a shortage that lasts for a minute fails the operation', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const result = withDescriptor(() => Promise.reject(errorOf('EMFILE'))).catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(61_000);
  expect(await result).toMatchObject({ code: 'EMFILE' });
});
