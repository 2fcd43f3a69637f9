import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { FileLayer } from '../../src/entries/storage/file.ts';
import { nodeFileLayer } from '../../src/storage/file/node-file-layer.ts';
import { faultyLayer } from './faulty-layer.ts';
import { temporaryDirectory } from './temporary-journal.ts';

const DISK_BYTES = 1024 * 1024;
/** The space that a test can release with `free`. */
const BALLAST_BYTES = 256 * 1024;

/** A disk that fills up quickly. */
export interface SmallDisk {
  /** An existing directory on the disk. */
  readonly directory: string;
  readonly fileLayer: FileLayer;
  /** Frees 256 KiB. */
  free(): Promise<void>;
}

const mount = (at: string): boolean =>
  spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_BYTES}`, 'quorate-test', at]).status === 0;
const unmount = (at: string): void => void spawnSync('umount', ['--lazy', at]);

function mayMount(): boolean {
  const at = mkdtempSync(join(tmpdir(), 'quorate-mount-'));
  const mounted = mount(at);
  if (mounted) unmount(at);
  rmSync(at, { recursive: true });
  return mounted;
}

/** Whether the disk is a real one, on which other processes can write too. */
export const MAY_MOUNT = mayMount();

/** Describes the disk, real or simulated, for test titles. */
export const SMALL_DISK = MAY_MOUNT
  ? 'a real tmpfs of 1 MiB'
  : 'an injected disk of 1 MiB, since mounting is not allowed';

/** Creates a 1 MiB file system that is a quarter full. It is unmounted when the test ends, pass or fail. */
export async function smallDisk(): Promise<SmallDisk> {
  const directory = await temporaryDirectory();
  if (!MAY_MOUNT) return injectedDisk(directory);
  if (!mount(directory)) throw new Error(`cannot mount ${directory}`);
  onTestFinished(() => unmount(directory));
  const ballast = join(directory, 'ballast');
  await writeFile(ballast, new Uint8Array(BALLAST_BYTES));
  return { directory, fileLayer: nodeFileLayer, free: () => rm(ballast) };
}

/**
 * Simulates a small disk by tracking file growth. A write that does not fit is stored in part, and fails with ENOSPC.
 */
function injectedDisk(directory: string): SmallDisk {
  let freeBytes = DISK_BYTES - BALLAST_BYTES;
  const fileLayer = faultyLayer(nodeFileLayer, {
    write: async (source, put, growth) => {
      const fits = Math.min(freeBytes, growth);
      freeBytes -= fits;
      await put(source.subarray(0, source.length - growth + fits));
      if (fits < growth) throw Object.assign(new Error('ENOSPC: no space left'), { code: 'ENOSPC' });
    },
  });
  return { directory, fileLayer, free: async () => void (freeBytes += BALLAST_BYTES) };
}
