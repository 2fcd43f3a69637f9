import { expect } from 'vitest';
import { memoryStreams, Projection, Streams } from 'quorate/stream';
import type { Deployment, World } from './deployment.ts';
import { describeLifecycle } from './scenarios.ts';

const KEYS = ['ann', 'bob', 'cy'];

/** The model: the consumer group and the projection's current version each see every order once, in per-key order. */
function deploy(world: World): Deployment {
  const { clock, scale } = world;
  const web = memoryStreams({ clock });
  const ordersOf = (streams: Streams) => streams.stream<number>('orders', { partitions: 4 });
  const engine = new Proxy(web.engine, {
    get(shared, name: keyof typeof web.engine) {
      const member = name === 'close' ? async () => {} : shared[name];
      return typeof member === 'function' ? member.bind(shared) : member;
    },
  });
  const running = new Map<string, Streams>();
  const [sent, mailed]: [number[], number[]] = [[], []];
  const tables: Record<number, number[]> = { 1: [], 2: [] };
  const reader = new Projection(ordersOf(web), 'totals');
  const byKey = (orders: number[]) => KEYS.map((_, at) => orders.filter((order) => order % KEYS.length === at));
  const stop = (id: string) => world.settle(running.get(id)!.close());
  return {
    async start({ id, version }) {
      running.set(id, new Streams(engine, { clock }));
      const [orders, options] = [ordersOf(running.get(id)!), { ttlMs: 15_000 * scale }];
      orders.consume('mail', ({ data }) => mailed.push(data), options);
      await world.settle(
        new Projection(orders, 'totals').run(version, ({ data }) => tables[version]!.push(data), options),
      );
    },
    stop,
    crash: stop,
    discover: async () => {},
    async work() {
      const data = sent.push(sent.length) - 1;
      await ordersOf(web).append({ key: KEYS[data % KEYS.length], data });
    },
    async verify() {
      await world.pass(20_000);
      expect(byKey(mailed)).toEqual(byKey(sent));
      expect(byKey(tables[(await world.settle(reader.current()))!]!)).toEqual(byKey(sent));
    },
    verifyBounds() {}, // a stream without retention keeps every record
    async [Symbol.asyncDispose]() {
      for (const id of running.keys()) await stop(id);
      await world.settle(web.close());
    },
  };
}

describeLifecycle('a consumer group with a projection', deploy, {
  'a partition of six hours, with a restart on each side': 'the engine in memory has no network to cut',
  'a month of steady load': 'readers poll at a fixed interval, which cannot be scaled',
  'a restore from backup': 'the engine in memory has no backup; see services/stream/restored-engine.test.ts',
});
