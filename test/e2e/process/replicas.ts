import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { seededRandom } from '../../../src/core/random.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startMariadb } from '../../support/servers/mariadb.ts';
import { startNats } from '../../support/servers/nats.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import type { EngineServer } from '../../support/servers/server.ts';
import { freePorts } from './free-ports.ts';

/** The setup of a kill test. The replicas store their data in an embedded cluster or on a database server. */
export interface KillSetup {
  readonly history: string;
  readonly folder: string;
  readonly engine: { readonly members: Record<string, string> } | { readonly url: string };
}

export const FAULTS = process.env['TEST_LOAD'] === 'full' ? 1000 : Number(process.env['FAULTS'] ?? 12);
const IDS = ['a', 'b', 'c'];

type Start = () => Promise<{ engine: KillSetup['engine']; server?: EngineServer }>;
const onServer =
  (start: () => Promise<EngineServer & { port: number }>, urlOf: (port: number) => string): Start =>
  async () => {
    const server = await start();
    return { server, engine: { url: urlOf(server.port) } };
  };

/** The engines that kill tests run on, each configured to keep acknowledged writes when killed. */
const ENGINES: Record<string, Start> = {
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
  nats: onServer(startNats, (port) => `nats://127.0.0.1:${port}`),
};

/** Three replica processes that a test can kill and freeze. */
class Replicas {
  readonly #setup: KillSetup;
  readonly #program: string;
  readonly #children = new Map<string, ChildProcess>();

  constructor(program: string, setup: KillSetup) {
    this.#program = program;
    this.#setup = setup;
  }

  /** Kills the replica if it is running, starts it again, and waits for its first output. */
  async restart(id: string): Promise<void> {
    await this.#kill(id);
    const args = [this.#program, id, JSON.stringify(this.#setup)];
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

/** Filters engine names to those available on this machine. */
export function installedEngines(...names: readonly string[]): string[] {
  return names.filter((name) => name === 'embedded' || isInstalled(name as 'redis'));
}

/** Starts an engine and three replicas of a program. All are stopped when the test ends. */
export async function startReplicas(program: string, name: string) {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-kills-'));
  const { engine, server } = await ENGINES[name]!();
  const setup = { engine, folder, history: join(folder, 'history') };
  const replicas = new Replicas(program, setup);
  onTestFinished(async () => {
    await replicas.close();
    await server?.stop();
    rmSync(folder, { recursive: true });
  });
  await Promise.all(IDS.map((id) => replicas.restart(id)));
  /** Kills and freezes replicas, and kills the server. @param whileFrozen - resolves when the others have taken over */
  const makeFaults = async (whileFrozen: () => Promise<unknown>): Promise<void> => {
    const random = seededRandom(1);
    for (let fault = 1; fault <= FAULTS; fault++) {
      const id = IDS[Math.floor(random() * 3)]!;
      if (server !== undefined && fault % 10 === 0) await server.restart();
      else if (random() < 0.6) await replicas.restart(id);
      else {
        replicas.signal(id, 'SIGSTOP');
        await whileFrozen();
        replicas.signal(id, 'SIGCONT');
      }
    }
  };
  return { setup, replicas, makeFaults };
}
