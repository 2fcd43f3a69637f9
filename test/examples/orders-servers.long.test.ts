import { describe, expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../engines/installed.js';
import { startNats } from '../engines/nats.js';
import { postgresUrl, startPostgres } from '../engines/postgres.js';
import { startRedis } from '../engines/redis.js';
import { exampleForTests } from '../process/example.js';
import { endsWell, KILLS } from './orders.js';

const SERVERS = {
  postgres: { open: () => startPostgres(), urlOf: (port: number) => postgresUrl(port) },
  nats: { open: () => startNats(), urlOf: (port: number) => `nats://127.0.0.1:${port}` },
  redis: { open: () => startRedis(), urlOf: (port: number) => `redis://127.0.0.1:${port}` },
} as const;

describe('the example orders', { timeout: 300_000 }, () => {
  const start = exampleForTests('orders', 'service');

  it.each((['postgres', 'nats', 'redis'] as const).filter(isInstalled))('has the right totals on %s', async (name) => {
    const server = await SERVERS[name].open();
    onTestFinished(() => server.stop());
    const events = await endsWell(start('--json', '--kills', KILLS, '--engine', SERVERS[name].urlOf(server.port)));
    expect(events).toContainEqual({ event: 'open', engine: name });
  });
});
