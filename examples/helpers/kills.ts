import { setTimeout as sleep } from 'node:timers/promises';
import type { Say } from './faults.js';
import type { Processes } from './processes.js';

/** How much processes tell at most between two kills: most kills are to hit work that is under way. */
const MAX_MESSAGES = 20;

/** How long a kill waits for that, in milliseconds. Where one is still down, the next kill hits those that wait for it. */
const MAX_QUIET_MS = 2000;

/** How long it waits after the last message at most, in milliseconds: so it hits any moment of the work. */
const MAX_DELAY_MS = 20;

/**
 * Kills processes one after the other at random moments, some while they start. Each starts again with the data that is on its disk, and at the end all
 * run.
 */
export async function killAtRandom(processes: Processes, kills: number, say: Say): Promise<void> {
  const counts = new Map(processes.names.map((name) => [name, 0]));
  const starts = new Map<string, Promise<void>>();
  for (let kill = 0; kill < kills; kill++) {
    const quiet = AbortSignal.timeout(MAX_QUIET_MS);
    for (let left = Math.random() * MAX_MESSAGES; left > 1; left--) await processes.nextMessage(quiet).catch(() => {});
    await sleep(Math.random() * MAX_DELAY_MS);
    const name = processes.names[Math.floor(Math.random() * processes.names.length)]!;
    await processes.kill(name);
    counts.set(name, counts.get(name)! + 1);
    const start = processes.start(name);
    start.catch(() => {}); // it may be killed before it has started
    starts.set(name, start);
  }
  await Promise.all(starts.values());
  const each = Array.from(counts, ([name, count]) => `${name} ${count}`).join(', ');
  say({ event: 'killed', kills, ...Object.fromEntries(counts) }, `${kills} kills: ${each}.`);
}
