import {
  constants,
  linkSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { nodeFileLayer } from '../../../src/io/storage/file/node-file-layer.js';
import { temporaryDirectory } from './temporary-place.js';

/** The flags with which this process has a file open, as Linux tells them. */
function flagsOf(path: string): number {
  const descriptor = readdirSync('/proc/self/fd').find((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === path;
    } catch {
      return false; // the one that listed the folder is closed again
    }
  });
  return parseInt(/flags:\s*(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))![1]!, 8);
}

describe('a file whose writes sync', () => {
  it.runIf(process.platform === 'linux').each(['create', 'update'] as const)(
    'is opened so that Linux makes them durable: %s',
    async (mode) => {
      const path = join(await temporaryDirectory(), 'file');
      await (await nodeFileLayer.open(path, 'create')).close();
      const file = await nodeFileLayer.open(path, mode, true);
      expect(flagsOf(path) & constants.O_DSYNC).toBe(constants.O_DSYNC);
      await file.close();
    },
  );

  it('has what was written, and cut, after a sync', async () => {
    const path = join(await temporaryDirectory(), 'file');
    const file = await nodeFileLayer.open(path, 'create', true);
    await file.write(Uint8Array.of(1, 2, 3, 4), 0);
    await file.sync('segment-data');
    await file.truncate(2);
    await file.sync('recovered-tail');
    await file.close();
    expect([...readFileSync(path)]).toEqual([1, 2]);
  });
});

it.runIf(process.platform === 'linux')('another file is not', async () => {
  const path = join(await temporaryDirectory(), 'file');
  const file = await nodeFileLayer.open(path, 'create');
  expect(flagsOf(path) & constants.O_DSYNC).toBe(0);
  await file.close();
});

describe('an open file', () => {
  it.each<[string, string, (path: string) => void, boolean]>([
    ['nothing was done', 'file', () => {}, true],
    ['it was renamed', 'file', (path) => renameSync(path, `${path}2`), true],
    ['its name ends as Linux marks a removed one', 'file (deleted)', () => {}, true],
    ['it has another name still', 'file', (path) => (linkSync(path, `${path}2`), rmSync(path)), true],
    ['it was removed', 'file', (path) => rmSync(path), false],
    ['another file took its name', 'file', (path) => (rmSync(path), writeFileSync(path, '')), false],
  ])('knows whether it is linked when %s', async (_, name, change, isLinked) => {
    const path = join(await temporaryDirectory(), name);
    const file = await nodeFileLayer.open(path, 'create');
    change(path);
    expect(await file.isLinked()).toBe(isLinked);
    await file.close();
  });

  it('ends its writes before it closes', async () => {
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create', true);
    let written = 0;
    const writes = Array.from({ length: 8 }, (_, i) =>
      file.write(new Uint8Array(1 << 20), i << 20).then(() => written++),
    );
    await file.close();
    expect(written).toBe(8);
    await Promise.all(writes);
  });

  it('refuses a write once it is closed, as the system does', async () => {
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create');
    await file.close();
    await expect(file.write(Uint8Array.of(1), 0)).rejects.toMatchObject({ code: 'EBADF' });
  });
});

describe('a sync', () => {
  /** Counts the syncs of the system from here on. */
  async function countSyncs(): Promise<() => number> {
    const any = await open('/dev/null');
    const spy = vi.spyOn(Object.getPrototypeOf(any) as typeof any, 'datasync');
    await any.close();
    onTestFinished(() => spy.mockRestore());
    return () => spy.mock.calls.length;
  }

  it('makes durable what an earlier process wrote and did not sync', async () => {
    const path = join(await temporaryDirectory(), 'file');
    await (await nodeFileLayer.open(path, 'create')).close();
    const syncs = await countSyncs();
    const file = await nodeFileLayer.open(path, 'update', true);
    await file.sync('recovered-tail');
    expect(syncs()).toBe(1);
    await file.close();
  });

  it('is made after a cut, also where writes sync', async () => {
    const syncs = await countSyncs();
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create', true);
    await file.sync('segment-data');
    await file.truncate(0);
    await file.sync('segment-data');
    expect(syncs()).toBe(2);
    await file.close();
  });

  it('is made after each write where writes do not sync', async () => {
    const syncs = await countSyncs();
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create');
    for (let i = 1; i <= 3; i++) {
      await file.write(Uint8Array.of(i), i);
      await file.sync('checkpoint-file');
      expect(syncs()).toBe(i);
    }
    await file.close();
  });
});
