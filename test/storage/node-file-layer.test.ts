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
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { temporaryDirectory } from './temporary-journal.ts';

/** Reads from `/proc` the flags with which this process opened a file. */
function flagsOf(path: string): number {
  const descriptor = readdirSync('/proc/self/fd').find((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`) === path;
    } catch {
      return false; // the descriptor used to list the directory is already closed
    }
  });
  return parseInt(/flags:\s*(\d+)/.exec(readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8'))![1]!, 8);
}

describe('a file opened with synchronous writes', () => {
  it.runIf(process.platform === 'linux').each(['create', 'update'] as const)(
    'uses O_DSYNC on Linux in mode %s',
    async (mode) => {
      const path = join(await temporaryDirectory(), 'file');
      await (await nodeFileLayer.open(path, 'create')).close();
      const file = await nodeFileLayer.open(path, mode, true);
      expect(flagsOf(path) & constants.O_DSYNC).toBe(constants.O_DSYNC);
      await file.close();
    },
  );

  it('reflects writes and truncation after a sync', async () => {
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

it.runIf(process.platform === 'linux')('the Node.js file layer opens a file without O_DSYNC by default', async () => {
  const path = join(await temporaryDirectory(), 'file');
  const file = await nodeFileLayer.open(path, 'create');
  expect(flagsOf(path) & constants.O_DSYNC).toBe(0);
  await file.close();
});

describe('an open file', () => {
  it.each<[string, string, (path: string) => void, boolean]>([
    ['it is untouched', 'file', () => {}, true],
    ['it was renamed', 'file', (path) => renameSync(path, `${path}2`), true],
    ['its name ends in " (deleted)"', 'file (deleted)', () => {}, true],
    ['another hard link remains', 'file', (path) => (linkSync(path, `${path}2`), rmSync(path)), true],
    ['it was removed', 'file', (path) => rmSync(path), false],
    ['another file took its name', 'file', (path) => (rmSync(path), writeFileSync(path, '')), false],
  ])('reports isLinked() correctly when %s', async (_, name, change, isLinked) => {
    const path = join(await temporaryDirectory(), name);
    const file = await nodeFileLayer.open(path, 'create');
    change(path);
    expect(await file.isLinked()).toBe(isLinked);
    await file.close();
  });

  it('waits for pending writes before closing', async () => {
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create', true);
    let written = 0;
    const writes = Array.from({ length: 8 }, (_, i) =>
      file.write(new Uint8Array(1 << 20), i << 20).then(() => written++),
    );
    await file.close();
    expect(written).toBe(8);
    await Promise.all(writes);
  });

  it('rejects a write after close() with EBADF', async () => {
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create');
    await file.close();
    await expect(file.write(Uint8Array.of(1), 0)).rejects.toMatchObject({ code: 'EBADF' });
  });
});

describe('OpenFile.sync', () => {
  /** Starts counting `datasync` calls. */
  async function countSyncs(): Promise<() => number> {
    const any = await open('/dev/null');
    const spy = vi.spyOn(Object.getPrototypeOf(any) as typeof any, 'datasync');
    await any.close();
    onTestFinished(() => spy.mockRestore());
    return () => spy.mock.calls.length;
  }

  it('flushes data that an earlier process may have left unsynced', async () => {
    const path = join(await temporaryDirectory(), 'file');
    await (await nodeFileLayer.open(path, 'create')).close();
    const syncs = await countSyncs();
    const file = await nodeFileLayer.open(path, 'update', true);
    await file.sync('recovered-tail');
    expect(syncs()).toBe(1);
    await file.close();
  });

  it('calls datasync after a truncation, even with synchronous writes', async () => {
    const syncs = await countSyncs();
    const file = await nodeFileLayer.open(join(await temporaryDirectory(), 'file'), 'create', true);
    await file.sync('segment-data');
    await file.truncate(0);
    await file.sync('segment-data');
    expect(syncs()).toBe(2);
    await file.close();
  });

  it('calls datasync every time when writes are not synchronous', async () => {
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
