import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import Sqlite from 'libsql';
import { describe, expect, it, onTestFinished } from 'vitest';
import { budget } from '../budget.js';
import { isInstalled } from '../engines/installed.js';
import { startNats } from '../engines/nats.js';
import { postgresUrl, startPostgres } from '../engines/postgres.js';
import { startRedis } from '../engines/redis.js';
import type { Running } from '../process/demo-process.js';
import { exampleForTests } from '../process/example.js';

interface Event {
  readonly event: string;
  readonly orders?: number;
  readonly pid?: number;
}

const SERVERS = {
  postgres: { open: () => startPostgres(), urlOf: (port: number) => postgresUrl(port) },
  nats: { open: () => startNats(), urlOf: (port: number) => `nats://127.0.0.1:${port}` },
  redis: { open: () => startRedis(), urlOf: (port: number) => `redis://127.0.0.1:${port}` },
} as const;

function onEvent({ child }: Running, listener: (event: Event) => void): void {
  createInterface({ input: child.stdout! }).on('line', (line) => listener(JSON.parse(line) as Event));
}

async function endsWell({ ended, temporary }: Running): Promise<readonly Event[]> {
  const { code, stdout, stderr } = await ended;
  expect(code, stdout + stderr).toBe(0);
  expect(readdirSync(temporary)).toEqual([]);
  const events = stdout
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line) as Event);
  expect(events.at(-1)).toMatchObject({ event: 'end', wrong: 0 });
  expect(events.at(-1)!.orders).toBeGreaterThan(12);
  return events;
}

describe('the example orders', () => {
  const start = exampleForTests('orders', 'service');
  const kills = `${budget(1, 30)}`;

  it('has the right totals without a server, also when the reader kills all processes at once', async () => {
    const running = start('--json', '--kills', kills);
    const pids: number[] = [];
    onEvent(running, ({ event, pid }) => {
      if (event === 'start') pids.push(pid!);
      if (event === 'ready') for (const one of pids.slice(-3)) process.kill(one, 'SIGKILL');
    });
    await endsWell(running);
    expect(pids.length).toBeGreaterThanOrEqual(10);
  });

  it.each((['postgres', 'nats', 'redis'] as const).filter(isInstalled))('has the right totals on %s', async (name) => {
    const server = await SERVERS[name].open();
    onTestFinished(() => server.stop());
    const events = await endsWell(start('--json', '--kills', kills, '--engine', SERVERS[name].urlOf(server.port)));
    expect(events).toContainEqual({ event: 'open', engine: name });
  });

  it('ends with 1 if the books are wrong', async () => {
    const running = start('--json');
    onEvent(running, ({ event }) => {
      if (event !== 'rebuild') return;
      const database = new Sqlite(join(running.temporary, readdirSync(running.temporary)[0]!, 'shop.db'));
      database.exec('PRAGMA busy_timeout = 30000; INSERT INTO invoices VALUES (1)');
      database.close();
    });
    const { code, stdout } = await running.ended;
    expect([code, JSON.parse(stdout.trimEnd().split('\n').at(-1)!)]).toMatchObject([1, { event: 'end', wrong: 1 }]);
  });

  it('leaves no process and no file at Ctrl-C', async () => {
    const running = start('--json');
    onEvent(running, ({ event }) => event === 'kill' && running.child.kill('SIGINT'));
    expect((await running.ended).code).toBe(130);
    expect(readdirSync(running.temporary)).toEqual([]);
  });

  it('refuses an engine that it does not know', async () => {
    const { code, stderr } = await start('--engine', 'kafka').ended;
    expect([code, stderr]).toEqual([2, expect.stringContaining('It must be embedded')]);
  });
});
