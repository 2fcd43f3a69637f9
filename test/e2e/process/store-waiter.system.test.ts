import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { bundledForTests } from './bundle.ts';

const program = bundledForTests(['test/e2e/process/store-waiter.ts']);

/** Returns 13 if the process exits while still waiting, and `null` if it never exits. */
const exitCodeOf = (wait: string): number | null =>
  spawnSync(process.execPath, [program('store-waiter'), wait], { timeout: 15_000 }).status;

it.each([
  'a lock whose session is lost',
  'an action under a lock',
  'an action with a permit',
  'a watch',
  'a watch of a service',
  'a watch of settings',
  'an observer in an outage',
  'the end of a key',
  'an answer',
])('a process stays alive while it waits for %s', (wait) => {
  expect(exitCodeOf(wait)).toBe(0);
});

it.each(['a watch that is not read', 'a watch of its own memory'])('a process is not kept alive by %s', (wait) => {
  expect(exitCodeOf(wait)).toBe(0);
});
