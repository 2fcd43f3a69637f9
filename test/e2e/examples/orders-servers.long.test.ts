import { describe, expect, it, onTestFinished } from 'vitest';
import { isInstalled } from '../../support/servers/installed.ts';
import { startNats } from '../../support/servers/nats.ts';
import { postgresUrl, startPostgres } from '../../support/servers/postgres.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { exampleForTests } from '../process/example.ts';
import { expectSuccess, KILLS } from './orders.ts';

const SERVERS = {
  postgres: { open: () => startPostgres(), urlOf: (port: number) => postgresUrl(port) },
  nats: { open: () => startNats(), urlOf: (port: number) => `nats://127.0.0.1:${port}` },
  redis: { open: () => startRedis(), urlOf: (port: number) => `redis://127.0.0.1:${port}` },
} as const;

describe('the orders example', { timeout: 300_000 }, () => {
  const start = exampleForTests('orders', 'service');

  it.each((['postgres', 'nats', 'redis'] as const).filter(isInstalled))(
    'computes the correct totals on %s',
    async (name) => {
      const server = await SERVERS[name].open();
      onTestFinished(() => server.stop());
      const events = await expectSuccess(
        start('--json', '--kills', KILLS, '--engine', SERVERS[name].urlOf(server.port)),
      );
      expect(events).toContainEqual({ event: 'open', engine: name });
    },
  );
});
