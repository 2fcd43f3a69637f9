import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { RoundRobin, type Lease } from '../../../src/entries/balancer.ts';
import { ConnectionLimits, Layer, OutlierEjection, RetryBudget } from '../../../src/entries/balancer/layers.ts';
import {
  defineService,
  implement,
  method,
  RequestError,
  type,
  type RpcClientOptions,
} from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const names = defineService('names', {
  who: method({ output: type<string>() }),
  look: method({ output: type<string>(), idempotent: true }),
  watch: method({ output: type<string>(), idempotent: true, stream: 'server' }),
});

/** Records how each lease ended. */
class RecordingBalancer extends Layer {
  readonly ends: string[] = [];

  protected override given({ node, done }: Lease): Lease {
    return {
      node,
      done: (result) => {
        this.ends.push(`${node} ${result?.failed ? 'failed' : result?.aborted ? 'aborted' : 'answered'}`);
        done(result);
      },
    };
  }
}

/** Starts the servers a to d, which the client tries in that order. */
async function scene(
  answer: (id: string, time: Scene) => Promise<string> | string,
  options: Partial<RpcClientOptions> = {},
) {
  const time = new Scene();
  const called: string[] = [];
  const ids = ['a', 'b', 'c', 'd'];
  for (const id of ids) {
    const who = (): Promise<string> | string => (called.push(id), answer(id, time));
    const watch = async function* (): AsyncGenerator<string> {
      yield id;
      yield await who();
    };
    await time.server(id, implement(names, { who, look: who, watch }), { onError() {} });
  }
  const balancer = new RecordingBalancer(new RoundRobin());
  const client = (await time.client(ids, { balancer, ...options })).service(names);
  return { time, client, called, ends: balancer.ends };
}

const never = (): Promise<never> => new Promise(() => {});
const slow = async (id: string, { clock }: Scene): Promise<string> => (await sleepInBackground(clock, 100), id);
const throwing = (code: string, outcome: 'failed' | 'unknown') => (): never => {
  throw new RequestError(code, 'no', { outcome });
};

describe.each([
  ['without hedgeMs', {}],
  ['with hedgeMs', { hedgeMs: 20 }],
])('%s', (_, options) => {
  const hedges = 'hedgeMs' in options ? 2 : 1;

  it.each([
    ['overloaded', 'failed', 'who', 3, 'failed'],
    ['unavailable', 'unknown', 'who', 1, 'failed'],
    ['unavailable', 'unknown', 'look', 3, 'failed'],
    ['unreachable', 'unknown', 'who', 1, 'failed'],
    ['unreachable', 'unknown', 'look', 3, 'failed'],
    ['timeout', 'unknown', 'look', hedges, 'failed'],
    ['internal', 'unknown', 'look', hedges, 'failed'],
    ['sold-out', 'failed', 'look', 1, 'answered'],
    ['invalid-input', 'failed', 'look', 1, 'aborted'],
    ['not-found', 'failed', 'look', 1, 'answered'],
    ['rate-limited', 'failed', 'look', hedges, 'answered'],
  ] as const)(
    'a call that fails with `%s` (outcome %s) in `%s` tries %d servers, and records each as %s',
    async (code, outcome, name, count, end) => {
      const { time, client, called, ends } = await scene(throwing(code, outcome), options);
      expect(await time.rejection(client[name]())).toMatchObject({ code });
      expect(new Set(called).size).toBe(count);
      expect(ends).toEqual(called.map((id) => `${id} ${end}`));
    },
  );

  it('a call deposits into the retry budget once', async () => {
    const budget = new RetryBudget({ ratio: 1, minPerSecond: 0, now: () => 0 });
    const { time, client } = await scene((id) => id, { ...options, budget });
    await time.settled(client.look());
    expect(budget.balance).toBe(1);
  });

  it.each([
    ['counts as a server failure for a TimeoutError', new DOMException('late', 'TimeoutError'), 'a failed'],
    ['is not a server failure for any other reason', new Error('enough'), 'a aborted'],
  ])('aborting a call %s', async (_title, reason, end) => {
    const { time, client, ends } = await scene(never, options);
    const controller = new AbortController();
    const call = client.look(undefined, { signal: controller.signal });
    await time.clock.run(10);
    controller.abort(reason);
    expect(await time.rejection(call)).toBe(reason);
    expect(ends).toEqual([end]);
  });
});

describe('with hedgeMs', () => {
  it('a slow call that is not idempotent runs once', async () => {
    const { time, client, called } = await scene(slow, { hedgeMs: 20 });
    expect(await time.settled(client.who())).toBe('a');
    expect(called).toEqual(['a']);
  });

  it('an application error from the hedge ends the call and aborts the first attempt', async () => {
    const { time, client, ends } = await scene((id) => (id === 'a' ? never() : throwing('sold-out', 'failed')()), {
      hedgeMs: 20,
    });
    expect(await time.rejection(client.look())).toMatchObject({ code: 'sold-out' });
    expect(ends).toEqual(['b answered', 'a aborted']);
  });
});

describe('a client', () => {
  it('does not retry a stream that has begun', async () => {
    const { time, client, called } = await scene(throwing('overloaded', 'failed'));
    const items = client.watch();
    expect(await time.settled(items.next())).toMatchObject({ value: 'a' });
    expect(await time.rejection(items.next())).toMatchObject({ code: 'overloaded' });
    expect(called).toEqual(['a']);
  });

  it('does not count undelivered attempts against `maxAttempts` or the retry budget', async () => {
    const budget = new RetryBudget({ ratio: 0, minPerSecond: 0.1, now: () => 0 });
    const answer = (id: string): string => (id === 'c' ? throwing('overloaded', 'failed')() : id);
    const { time, client } = await scene(answer, { budget, maxAttempts: 2 });
    for (const id of ['a', 'b']) time.network.disconnect('client', id);
    await time.clock.run(10);
    expect(await time.settled(client.who())).toBe('d');
  });

  it('backs off for longer after each round of all servers', async () => {
    const { time, client, ends } = await scene(throwing('draining', 'failed'));
    expect(await time.rejection(client.who(undefined, { timeoutMs: 2000 }))).toMatchObject({ code: 'draining' });
    expect(ends.length / 4).toBeGreaterThan(8);
    expect(ends.length / 4).toBeLessThan(15);
  });

  it('ejects a hanging server when callers abort with a TimeoutError', async () => {
    const balancer = new OutlierEjection(new RoundRobin(), { now: () => 0 });
    const { time, client } = await scene((id) => (id === 'a' ? never() : id), { balancer });
    for (let i = 0; i < 20; i++) {
      const controller = new AbortController();
      time.clock.after(20, () => controller.abort(new DOMException('late', 'TimeoutError')));
      await time.settled(client.who(undefined, { signal: controller.signal }).catch(() => {}));
    }
    expect(balancer.isEjected('a')).toBe(true);
  });

  it('queues calls for a slot on a server that is added later', async () => {
    const time = new Scene();
    const balancer = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1, clock: time.clock });
    const { who } = (await time.client([], { balancer })).service(names);
    const calls = Promise.all([who(), who()]);
    await time.server('a', implement(names, { who: () => slow('a', time), look: never, watch: never }));
    balancer.add('a');
    expect(await time.settled(calls)).toEqual(['a', 'a']);
  });
});
