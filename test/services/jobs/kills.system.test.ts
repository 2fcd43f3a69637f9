import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../../src/base/core/random.js';
import type { JobInfo, Queue } from '../../../src/entries/jobs.js';
import { isInstalled } from '../../engines/installed.js';
import { startMariadb } from '../../engines/mariadb.js';
import { postgresUrl, startPostgres } from '../../engines/postgres.js';
import { startRedis } from '../../engines/redis.js';
import type { EngineServer } from '../../engines/server.js';
import { bundledForTests } from '../../process/bundle.js';
import { freePorts } from '../../process/free-ports.js';
import { openReplica, SLOT_MS, type KillSetup } from './kill-setup.js';

const program = bundledForTests(['test/services/jobs/kill-process.ts']);
const FAULTS = process.env['TEST_LOAD'] === 'full' ? 1000 : 12;
const IDS = ['a', 'b', 'c'];

type Start = () => Promise<{ engine: KillSetup['engine']; server?: EngineServer }>;
const onServer =
  (start: () => Promise<EngineServer & { port: number }>, urlOf: (port: number) => string): Start =>
  async () => {
    const server = await start();
    return { server, engine: { url: urlOf(server.port) } };
  };

const engines: Record<string, Start> = {
  embedded: async () => {
    const ports = await freePorts(3);
    return { engine: { members: Object.fromEntries(IDS.map((id, at) => [id, `127.0.0.1:${ports[at]}`])) } };
  },
  postgres: onServer(() => startPostgres(true), postgresUrl),
  mariadb: onServer(
    () => startMariadb(true),
    (port) => `mysql://root@127.0.0.1:${port}/test`,
  ),
  redis: onServer(
    () => startRedis('appendonly yes', 'appendfsync always'),
    (port) => `redis://127.0.0.1:${port}`,
  ),
};

/** Three replicas, which are killed and frozen. */
class Replicas {
  readonly #setup: KillSetup;
  readonly #children = new Map<string, ChildProcess>();

  constructor(setup: KillSetup) {
    this.#setup = setup;
  }

  /** Kills a replica if it runs, and resolves when its successor has added a job. */
  async restart(id: string): Promise<void> {
    await this.#kill(id);
    const args = [program('kill-process'), id, JSON.stringify(this.#setup)];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    this.#children.set(id, child);
    await new Promise((resolve, reject) => {
      child.stdout.once('data', resolve);
      child.once('exit', (code) => reject(new Error(`${id} ended with ${code}`)));
    });
  }

  signal(id: string, signal: NodeJS.Signals): void {
    this.#children.get(id)!.kill(signal);
  }

  get exitCodes(): (number | null)[] {
    return Array.from(this.#children.values(), ({ exitCode }) => exitCode);
  }

  async close(): Promise<void> {
    await Promise.all(IDS.map((id) => this.#kill(id)));
  }

  async #kill(id: string): Promise<void> {
    const child = this.#children.get(id);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }
}

async function doneJobs(queue: Queue): Promise<JobInfo[]> {
  const all: JobInfo[] = [];
  for (let after: string | null = null; ;) {
    const page = await queue.list('done', { after, limit: 1000 });
    all.push(...page.jobs);
    if ((after = page.next) === null) return all;
  }
}

/** What contradicts the promises, given the lines of the replicas and the jobs that are done. */
function anomaliesOf(lines: readonly string[], done: readonly JobInfo[]): string[] {
  const byId = new Map(done.map((job) => [job.id, job]));
  const [seen, found] = [new Set<string>(), [] as string[]];
  for (const line of lines) {
    const [what, id = '', token] = line.split(' ');
    const [key, n] = id.split('/');
    const [job, earlier] = [byId.get(id), n === undefined || Number(n) < 3 ? null : `${key}/${Number(n) - 3}`];
    if (seen.size === seen.add(line).size) found.push(`twice: ${line}`);
    if (what === 'added' && job === undefined) found.push(`lost: ${id}`);
    if (what !== 'started') continue;
    if (job !== undefined && Number(token) > Number(job.result)) found.push(`a former worker's result: ${id}`);
    if (earlier !== null && !seen.has(`returned ${earlier} ${String(byId.get(earlier)?.result)}`))
      found.push(`out of order: ${id}`);
  }
  return found;
}

const here = Object.keys(engines).filter((name) => name === 'embedded' || isInstalled(name as 'redis'));

describe.each(here)(`after ${FAULTS} kills and freezes on %s`, (name) => {
  it(
    'no job is lost or out of order, no former worker has won, and each slot ran',
    { timeout: FAULTS * 25_000 },
    async () => {
      const folder = mkdtempSync(join(tmpdir(), 'quorate-job-kills-'));
      const { engine, server } = await engines[name]!();
      const setup = { engine, folder, history: join(folder, 'history') };
      const replicas = new Replicas(setup);
      onTestFinished(async () => {
        await replicas.close();
        await server?.stop();
        rmSync(folder, { recursive: true });
      });
      await Promise.all(IDS.map((id) => replicas.restart(id)));
      await using jobs = await openReplica(setup, null);
      const [orders, ticks] = [jobs.queue('orders'), jobs.queue('ticks')];

      const random = seededRandom(1);
      for (let fault = 1; fault <= FAULTS; fault++) {
        const id = IDS[Math.floor(random() * 3)]!;
        if (server !== undefined && fault % 10 === 0) await server.restart();
        else if (random() < 0.6) await replicas.restart(id);
        else {
          replicas.signal(id, 'SIGSTOP'); // until the others have run a job that was due after its leases
          await orders.result((await orders.add(null, { delayMs: 600 })).id);
          replicas.signal(id, 'SIGCONT');
        }
      }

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
