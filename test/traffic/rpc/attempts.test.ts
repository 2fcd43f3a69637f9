import { describe, expect, it } from 'vitest';
import { ConsistentHashing, RoundRobin } from 'quorate/balancer';
import { HashRing } from 'quorate/hashing';
import {
  defineService,
  implement,
  method,
  RequestError,
  type,
  type CallContext,
  type RpcClientOptions,
} from 'quorate/rpc';
import { ConnectionLimits, OutlierEjection } from 'quorate/balancer/layers';
import { sleep } from '../../../src/core/waiting/index.ts';
import { Scene } from './scene.ts';

const service = defineService('s', { get: method({ input: type<number>(), idempotent: true }) });
const IDS = ['a', 'b', 'c'];

/**
 * Starts three servers that fail after 100 ms. The server named `doubtful` reports the outcome `unknown`. Network
 * latency is 1 ms.
 */
async function startFailingServers(options: Partial<RpcClientOptions> = {}, doubtful = '') {
  const scene = new Scene();
  const seen: (Pick<CallContext, 'metadata' | 'timeLeftMs' | 'signal'> & { id: string; input: number })[] = [];
  for (const id of IDS) {
    const get = async (input: number, { metadata, timeLeftMs, signal }: CallContext): Promise<void> => {
      seen.push({ id, input, metadata, timeLeftMs, signal });
      await sleep(scene.clock, 100);
      throw new RequestError('overloaded', 'no', { outcome: id === doubtful ? 'unknown' : 'failed' });
    };
    await scene.server(id, implement(service, { get }));
  }
  const client = await scene.client(IDS, { balancer: new RoundRobin(), ...options });
  return { scene, seen, ...client.service(service) };
}

describe('each attempt of a call', () => {
  it("carries the call's input, metadata and remaining time", async () => {
    const { scene, seen, get } = await startFailingServers();
    const metadata = { user: 'ann', tenant: 'x' };
    await scene.rejection(get(7, { metadata, timeoutMs: 777 }));
    expect(seen).toMatchObject([777, 675, 573].map((timeLeftMs) => ({ input: 7, metadata, timeLeftMs })));
  });

  it.each(['ann', 'bob', 'eve', 'joe'])('goes to the next server in hash ring order for the key %s', async (key) => {
    const { scene, seen, get } = await startFailingServers({
      balancer: new ConsistentHashing([], { key: (own: string) => own }),
    });
    await scene.rejection(get(7, { key }));
    expect(seen.map(({ id }) => id)).toEqual(new HashRing(IDS).getN(key, 3));
  });

  it("is aborted by the caller's signal", async () => {
    const { scene, seen, get } = await startFailingServers();
    const caller = new AbortController();
    scene.clock.after(150, () => caller.abort());
    await scene.rejection(get(7, { signal: caller.signal }));
    await scene.clock.run(200);
    expect(seen.map(({ signal }) => signal.aborted)).toEqual([false, true]);
  });

  it.each([...IDS, 'none'])(
    'contributes to the final outcome (server with an unknown outcome: %s)',
    async (doubtful) => {
      const { scene, get } = await startFailingServers({}, doubtful);
      expect(await scene.rejection(get(7))).toMatchObject({ outcome: doubtful === 'none' ? 'failed' : 'unknown' });
    },
  );
});

describe('a client that hedges', () => {
  it('sends a second attempt even with maxAttempts 1', async () => {
    const { scene, seen, get } = await startFailingServers({ hedgeMs: 10, maxAttempts: 1 });
    await scene.rejection(get(7));
    expect(seen.map(({ id }) => id)).toEqual(['a', 'b']);
  });

  it('does not hedge a slow stream', async () => {
    const scene = new Scene();
    const feed = defineService('feed', {
      list: method({ output: type<string>(), stream: 'server', idempotent: true }),
    });
    const asked: string[] = [];
    for (const id of IDS) {
      const list = async (): Promise<string[]> => {
        asked.push(id);
        await sleep(scene.clock, 50);
        return [];
      };
      await scene.server(id, implement(feed, { list }));
    }
    const client = await scene.client(IDS, { hedgeMs: 10 });
    await scene.settled(client.service(feed).list().next());
    expect(asked).toHaveLength(1);
  });

  it.each([[['a']], [['a', 'b']]])('waits for the longest `retryAfterMs` before retrying any of %j', async (ids) => {
    const scene = new Scene();
    const times: number[] = [];
    const get = (): void => {
      const count = times.push(scene.clock.now());
      if (count <= ids.length) throw new RequestError('overloaded', 'no', { retryAfterMs: count === 1 ? 200 : 20 });
    };
    for (const id of ids) await scene.server(id, implement(service, { get }));
    const client = await scene.client(ids, { hedgeMs: 10 });
    await scene.settled(client.service(service).get(7));
    expect(times.at(-1)).toBeGreaterThan(200);
  });
});

it.each([
  ['does not count against the server after a long wait in the queue', 70, false],
  ['counts against the server after a short wait in the queue', 10, true],
])("a call's timeout %s", async (_, queuedMs, isEjected) => {
  const scene = new Scene();
  for (const id of IDS) await scene.server(id, implement(service, { get: () => sleep(scene.clock, 100) }));
  const ejection = new OutlierEjection(new RoundRobin(), { consecutiveFailures: 1 });
  const balancer = new ConnectionLimits(ejection, { maxPerNode: 1, clock: scene.clock });
  const { get } = (await scene.client(IDS, { balancer })).service(service);
  const [held] = IDS.map((id) => balancer.pickNode(id)!);
  scene.clock.after(queuedMs, held!.done);
  expect(await scene.rejection(get(7, { timeoutMs: 80 }))).toMatchObject({ code: 'timeout' });
  expect(ejection.isEjected('a')).toBe(isEjected);
});
