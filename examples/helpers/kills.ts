import { setTimeout as sleep } from 'node:timers/promises';
import type { Print } from './faults.ts';
import type { Processes } from './processes.ts';

/** The maximum number of child messages to wait for between kills, so that most kills interrupt work in progress. */
const MAX_MESSAGES = 20;

/** The timeout for those messages. If a process is still down, the next kill hits the processes waiting for it. */
const MAX_QUIET_MS = 2000;

/** The maximum random delay after the last message, so that a kill can land at any point in the work. */
const MAX_DELAY_MS = 20;

/**
 * Kills random processes at random times, sometimes during startup. Each restarts from its data on disk, and all are
 * running at the end.
 */
export async function killAtRandom(processes: Processes, kills: number, print: Print): Promise<void> {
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
  const summary = Array.from(counts, ([name, count]) => `${name} ${count}`).join(', ');
  print({ event: 'killed', kills, ...Object.fromEntries(counts) }, `${kills} kills: ${summary}.`);
}
