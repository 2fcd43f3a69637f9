import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectEtcd } from '../../../../src/entries/coordination/etcd.ts';
import { connectNats } from '../../../../src/entries/coordination/nats.ts';
import { connectPostgres } from '../../../../src/entries/coordination/postgres.ts';
import { connectRedis } from '../../../../src/entries/coordination/redis.ts';
import { openSchedule, type SlotRun } from '../../../../src/entries/jobs.ts';
import { startEtcd } from '../../../support/servers/etcd.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNats } from '../../../support/servers/nats.ts';
import { postgresUrl, startPostgres } from '../../../support/servers/postgres.ts';
import { startRedis } from '../../../support/servers/redis.ts';
import { until } from '../../../support/until.ts';

const engines = [
  ['etcd', startEtcd, (port: number) => connectEtcd({ endpoints: `http://127.0.0.1:${port}` })],
  ['nats', startNats, (port: number) => connectNats({ servers: `nats://127.0.0.1:${port}`, pollMs: 100 })],
  ['postgres', startPostgres, (port: number) => connectPostgres({ url: postgresUrl(port), pollMs: 100 })],
  ['redis', startRedis, (port: number) => connectRedis({ url: `redis://127.0.0.1:${port}`, pollMs: 100 })],
] as const;

describe.each(engines)('a schedule on %s', (engine, start, connect) => {
  it.runIf(isInstalled(engine))(
    'runs each slot once, and reruns the slot that a closing replica abandoned',
    async () => {
      const server = await start();
      onTestFinished(() => server.stop());
      await using one = await connect(server.port);
      await using other = await connect(server.port);
      const [slots, onError] = [[] as number[], vi.fn()];
      const definition = { everyMs: 200, missed: 'all', maxBacklog: 1000 } as const;
      const options = { unsafe: engine === 'redis', ttlMs: 60_000, drainMs: 0, onError };
      let hanging = -1;
      const handlerOf = (replica: number) => async (run: SlotRun) => {
        if (slots.push(run.slot) !== 3) return;
        hanging = replica;
        await new Promise((resolve) => run.signal.addEventListener('abort', resolve));
      };
      await using first = await openSchedule(one, 's', definition, handlerOf(0), options);
      await using second = await openSchedule(other, 's', definition, handlerOf(1), options);
      await until(async () => hanging >= 0);
      await [first, second][hanging]!.close();
      await until(async () => slots.length >= 7);
      expect(slots.slice(0, 7).map((slot) => (slot - slots[0]!) / 200)).toEqual([0, 1, 2, 2, 3, 4, 5]);
      expect(onError).not.toHaveBeenCalled();
    },
  );
});
