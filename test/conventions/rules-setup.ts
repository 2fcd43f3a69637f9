import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { reasonOf } from '../../src/base/core/reason.js';
import { systemClock, type Clock } from '../../src/entries/core.js';
import { catchWarnings, type Warning } from '../support/warnings.js';
import { loadTables } from './tables.js';
import type { Row, Scene } from './table.js';

type Handle = { close(): unknown } & Partial<AsyncDisposable & Disposable>;

export const isHandle = (value: unknown): value is Handle => typeof (Object(value) as Handle).close === 'function';

export function newScene(clock: Clock = systemClock): Scene {
  const ends: (() => unknown)[] = [];
  onTestFinished(async () => {
    for (const end of ends.reverse()) await end();
  });
  return {
    clock,
    keep: (handle) => (ends.push(() => handle.close()), handle),
    folder() {
      const folder = mkdtempSync(join(tmpdir(), 'quorate-house-'));
      ends.push(() => rmSync(folder, { recursive: true, force: true }));
      return folder;
    },
  };
}

export type Make = (more: object, scene: Scene) => unknown;

/** Calls a factory with extra options, and closes the result when the test ends. */
export async function made(make: Make, more: object): Promise<unknown> {
  const scene = newScene();
  const result = await make(more, scene);
  return isHandle(result) ? scene.keep(result) : result;
}

/** Triggers a failure, and returns which of `onError`, `log` and `warning` received it. */
export async function listen(
  fail: Exclude<Row['fails'], string | undefined>,
  to: readonly ('onError' | 'log')[],
): Promise<string[]> {
  const [warnings, onError, log] = [catchWarnings(), vi.fn(), vi.fn()];
  const heard = (): string[] => {
    const given = onError.mock.calls.map(([error]: unknown[]) => error);
    const logged = log.mock.calls.flatMap(([, , fields]) => (Object(fields) as { error?: Error }).error ?? []);
    // Test files share a process, so a warning may come from an earlier test.
    const isOwn = ({ message }: Warning): boolean =>
      to.length === 0 || [...given, ...logged].some((error) => message.includes(reasonOf(error)));
    return Object.entries({ onError: given, log: logged, warning: warnings.filter(isOwn) })
      .filter(([, all]) => all.length > 0)
      .map(([who]) => who);
  };
  await fail({ ...(to.includes('onError') && { onError }), ...(to.includes('log') && { log }) }, newScene());
  await expect.poll(heard).not.toEqual([]);
  return heard();
}

export const allRows = Object.entries(await loadTables()).flatMap(([subpath, { rows }]) =>
  Object.entries(rows).map(([name, row]) => ({ ...row, name, title: `${name} of ${subpath}` })),
);
