import { defineState, map } from '../../../src/entries/state.ts';
import type { TestCluster } from '../../../src/entries/state/testing.ts';

export const YEAR_MS = 365 * 86_400_000;

export const state = defineState(
  { holds: map<string, true>() },
  { time: ({ context }) => context.time, hold: ({ holds }, ttlMs: number) => holds.set('seat', true, { ttlMs }) },
  { isHeld: ({ holds }) => holds.has('seat'), now: ({ context }) => context.time },
);

/** Returns how far a command's `context.time` is from the true time, in whole seconds. */
export async function timeErrorOf(cluster: TestCluster<typeof state>): Promise<number> {
  return Math.round(((await cluster.state.time()) - cluster.clock.wall()) / 1000) + 0;
}

export async function restartAll(cluster: TestCluster<typeof state>, pauseMs = 0): Promise<void> {
  for (const id of cluster.ids) await cluster.crash(id);
  await cluster.advance(pauseMs);
  for (const id of cluster.ids) await cluster.restart(id);
}
