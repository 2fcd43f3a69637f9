import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import type { JobInfo, Queue } from '../../../src/entries/jobs.ts';
import { bundledForTests } from '../../e2e/process/bundle.ts';
import { installedEngines, FAULTS, startReplicas } from '../../e2e/process/replicas.ts';
import { openReplica, SLOT_MS } from './kill-setup.ts';

const program = bundledForTests(['test/services/jobs/kill-process.ts']);

async function doneJobs(queue: Queue): Promise<JobInfo[]> {
  const all: JobInfo[] = [];
  for (let after: string | null = null; ;) {
    const page = await queue.list('done', { after, limit: 1000 });
    all.push(...page.jobs);
    if ((after = page.next) === null) return all;
  }
}

/** Lists violated guarantees, given the replicas' history lines and the completed jobs. */
function anomaliesOf(lines: readonly string[], done: readonly JobInfo[]): string[] {
  const byId = new Map(done.map((job) => [job.id, job]));
  const [seen, found] = [new Set<string>(), [] as string[]];
  for (const line of lines) {
    const [event, id = '', token] = line.split(' ');
    const [key, n] = id.split('/');
    const [job, earlier] = [byId.get(id), n === undefined || Number(n) < 3 ? null : `${key}/${Number(n) - 3}`];
    if (seen.size === seen.add(line).size) found.push(`twice: ${line}`);
    if (event === 'added' && job === undefined) found.push(`lost: ${id}`);
    if (event !== 'started') continue;
    if (job !== undefined && Number(token) > Number(job.result)) found.push(`a former worker's result: ${id}`);
    if (earlier !== null && !seen.has(`returned ${earlier} ${String(byId.get(earlier)?.result)}`))
      found.push(`out of order: ${id}`);
  }
  return found;
}

const engines = installedEngines('embedded', 'postgres', 'mariadb', 'redis');

describe.each(engines)(`after ${FAULTS} kills and freezes on %s`, (name) => {
  it(
    "no job is lost or reordered, no stale worker's result is kept, and every schedule slot ran",
    { timeout: FAULTS * 25_000 },
    async () => {
      const { setup, replicas, makeFaults } = await startReplicas(program('kill-process'), name);
      await using jobs = await openReplica(setup, null);
      const [orders, ticks] = [jobs.queue('orders'), jobs.queue('ticks')];

      // Due after the leases expire.
      await makeFaults(async () => orders.result((await orders.add(null, { delayMs: 600 })).id));

      const lines = readFileSync(setup.history, 'utf8').split('\n').slice(0, -1);
      const added = lines.filter((line) => line.startsWith('added ')).map((line) => line.split(' ')[1]!);
      await expect.poll(() => orders.counts(), { timeout: 120_000 }).toMatchObject({ waiting: 0, running: 0, dead: 0 });
      const slots = (await doneJobs(ticks)).map(({ id }) => Date.parse(id.split('@')[1]!) / SLOT_MS);
      const [first, last] = [Math.min(...slots), Math.max(...slots)];
      for (let slot = first; slot <= last; slot++) await ticks.result(`tick@${new Date(slot * SLOT_MS).toISOString()}`);
      expect(anomaliesOf(lines, [...(await doneJobs(orders)), ...(await doneJobs(ticks))])).toEqual([]);
      expect(replicas.exitCodes).toEqual([null, null, null]);
      expect(Math.min(added.length, slots.length)).toBeGreaterThan(0);
    },
  );
});
