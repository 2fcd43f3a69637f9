import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { reasonOf } from '../../src/core/reason.ts';
import { systemClock, type Clock } from '../../src/entries/core.ts';
import { catchWarnings, type Warning } from '../support/warnings.ts';
import type { Row, RowFixture } from './table.ts';
import { loadTables } from './tables.ts';

type Handle = { close(): unknown } & Partial<AsyncDisposable & Disposable>;

export const isHandle = (value: unknown): value is Handle => typeof (Object(value) as Handle).close === 'function';

/** A fixture, and the handles that were passed to its `keep`. */
interface Fixture extends RowFixture {
  readonly kept: readonly Handle[];
}

export function createFixture(clock: Clock = systemClock): Fixture {
  const cleanups: (() => unknown)[] = [];
  const kept: Handle[] = [];
  onTestFinished(async () => {
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  return {
    clock,
    kept,
    keep: (handle) => (kept.push(handle), cleanups.push(() => handle.close()), handle),
    folder() {
      const folder = mkdtempSync(join(tmpdir(), 'quorate-house-'));
      cleanups.push(() => rmSync(folder, { recursive: true, force: true }));
      return folder;
    },
  };
}

export type ExportFactory = (options: object, fixture: RowFixture) => unknown;

/** Calls a factory with extra options, and closes the result when the test ends. */
export async function createWith(make: ExportFactory, options: object): Promise<unknown> {
  const fixture = createFixture();
  const result = await make(options, fixture);
  return isHandle(result) ? fixture.keep(result) : result;
}

/** Triggers a failure, and returns which of `onError`, `log` and `warning` received it. */
export async function collectErrorSinks(
  fail: Exclude<Row['fails'], string | undefined>,
  to: readonly ('onError' | 'log')[],
): Promise<string[]> {
  const [warnings, onError, log] = [catchWarnings(), vi.fn(), vi.fn()];
  const notifiedSinks = (): string[] => {
    const errors = onError.mock.calls.map(([error]: unknown[]) => error);
    const logged = log.mock.calls.flatMap(([, , fields]) => (Object(fields) as { error?: Error }).error ?? []);
    // Test files share a process, so a warning may come from an earlier test.
    const isOwn = ({ message }: Warning): boolean =>
      to.length === 0 || [...errors, ...logged].some((error) => message.includes(reasonOf(error)));
    return Object.entries({ onError: errors, log: logged, warning: warnings.filter(isOwn) })
      .filter(([, all]) => all.length > 0)
      .map(([sink]) => sink);
  };
  await fail({ ...(to.includes('onError') && { onError }), ...(to.includes('log') && { log }) }, createFixture());
  await expect.poll(notifiedSinks).not.toEqual([]);
  return notifiedSinks();
}

export const allRows = Object.entries(await loadTables()).flatMap(([subpath, { rows }]) =>
  Object.entries(rows).map(([name, row]) => ({ ...row, name, title: `${name} of ${subpath}` })),
);
