// Makes the ids from the nanoid and uuid packages reproducible in a simulated test. Both keep state in module
// variables, which outlive a test app, and neither has an API to reset that state. Without the resets here, a second
// run with the same seed would get different ids.
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { inMicrotask } from '../../../core/microtask.ts';
import type { Replacements } from './replace.ts';

/**
 * nanoid and uuid prefetch random bytes into a buffer, the pool. A buffer below this size holds the bytes of a single
 * id, and is not a pool.
 */
const MIN_POOL_BYTES = 128;

/** Where uuid 9 to 13 keep their copy of the real `randomUUID`. */
const UUID_COPIES = ['dist', 'dist/cjs', 'dist/esm', 'dist-node'].map((folder) => `../${folder}/native.js`);

/** The buffers of random bytes that were filled during the test. */
const pools = new Set<ArrayBufferView>();

/**
 * The internal state of each loaded copy of uuid's `v7`, by file. `v7` never goes below its last timestamp, `msecs`, so
 * that must be reset between runs.
 */
const timestamps = new Map<string, { msecs?: number }>();

let uuidCopies: object[] | undefined;

/** Resets the packages now, and again after the test, so that no seeded bytes are left in them. */
export function resetIdPackages(replacements: Replacements): void {
  for (const copy of (uuidCopies ??= UUID_COPIES.flatMap(loadFromUuid)))
    replacements.set(copy, 'randomUUID', () => crypto.randomUUID());
  reset();
  replacements.onUndo(reset);
}

/** Call this when a buffer is filled with random bytes. Returns whether the buffer is a pool of nanoid or uuid. */
export function trackFill(view: ArrayBufferView): boolean {
  const files = callerFiles().filter((file) => /node_modules[\\/](nanoid|uuid)[\\/]/.test(file));
  if (files.length === 0) return false;
  const v7 = files.find((file) => file.endsWith('v7.js'));
  if (v7 !== undefined && !timestamps.has(v7)) findTimestamp(v7);
  if (view.byteLength < MIN_POOL_BYTES) return false;
  Reflect.deleteProperty(view, 'length');
  pools.add(view);
  return true;
}

/**
 * Returns the file names of the callers of `trackFill`. Bypasses the test runner's stack formatting, because applying
 * source maps is slow.
 */
function callerFiles(): string[] {
  const before = { prepareStackTrace: Reflect.get(Error, 'prepareStackTrace'), stackTraceLimit: Error.stackTraceLimit };
  Error.prepareStackTrace = (_, sites) => sites.map((site) => site.getFileName() ?? '');
  Error.stackTraceLimit = 6;
  const trace = { stack: [] };
  Error.captureStackTrace(trace, trackFill);
  const files = trace.stack;
  Object.assign(Error, before);
  return Array.isArray(files) ? files : []; // a sandbox may format stacks itself
}

function reset(): void {
  // Fake a length of 0, so that the package considers its pool exhausted and refills it.
  for (const pool of pools) Object.defineProperty(pool, 'length', { value: 0, configurable: true });
  pools.clear();
  for (const timestamp of timestamps.values()) timestamp.msecs = -Infinity;
}

/**
 * Captures the private state of `v7` with a temporary setter on `Object.prototype`. Right after drawing its bytes, the
 * first call of `v7` assigns `msecs` to that empty object.
 */
function findTimestamp(file: string): void {
  const stop = (): void => void Reflect.deleteProperty(Object.prototype, 'msecs');
  Object.defineProperty(Object.prototype, 'msecs', {
    configurable: true,
    set(this: { msecs?: number }, value: number) {
      stop();
      this.msecs = value;
      if (value === -Infinity) timestamps.set(file, this);
    },
  });
  inMicrotask(stop);
}

function loadFromUuid(file: string): object[] {
  try {
    const load = createRequire(join(process.cwd(), 'package.json'));
    const copy = (load(join(load.resolve('uuid/package.json'), file)) as { default: object }).default;
    return 'randomUUID' in copy ? [copy] : [];
  } catch {
    return []; // the project has no uuid, or a version without this file
  }
}
