import { readdirSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { volumeFile } from '../../../../src/replication/state/node/volume-file.ts';
import { temporaryDirectory } from '../../../storage/temporary-journal.ts';

const founding = [...'abc'].map((digit) => digit.repeat(16));
const volume = { id: founding[1]!, founding };

it('a volume file returns the last metadata written, and only to its own cluster', async () => {
  const directory = await temporaryDirectory();
  const file = volumeFile(directory, 'orders');
  expect(await file.read()).toBeNull();
  await file.write({ ...volume, founding: null });
  await file.write(volume);
  expect([await file.read(), await volumeFile(directory, 'other').read()]).toEqual([volume, null]);
});

it('a truncated volume file is reported as corrupt, not treated as a blank volume', async () => {
  const directory = await temporaryDirectory();
  const file = volumeFile(directory, 'orders');
  await file.write(volume);
  truncateSync(join(directory, readdirSync(directory)[0]!), 30);
  await expect(file.read()).rejects.toMatchObject({ code: 'journal-corrupt' });
});
