import { describe, expect, it, vi } from 'vitest';
import { EtcdCalls } from '../../../../src/services/coordination/etcd-gateway/calls.ts';
import { jsonGateway } from '../../../../src/services/coordination/etcd-gateway/gateway.ts';
import { RequestGuard } from '../../../../src/services/coordination/etcd-gateway/request-guard.ts';
import { JsonFields, jsonParts, toJson } from '../../../../src/services/coordination/etcd-gateway/json.ts';
import { etcdMethods } from '../../../../src/services/coordination/etcd-gateway/methods.ts';
import { MessageMemory } from '../../../../src/traffic/rpc/memory.ts';
import { StoreCluster } from '../embedded/store-cluster.ts';
import { base64 } from './requests.ts';

const MIB = 1024 ** 2;
const LARGE = 'x'.repeat(70_000);
const ALL = { key: base64('k/'), range_end: base64('k0') };
const OVERLOADED = { code: 'overloaded' };

/** Opens a gateway on a follower, with three large values and a 200 kB memory budget in each direction. */
async function openGateway() {
  const cluster = await StoreCluster.start();
  const store = cluster.members.get(cluster.leader === 'a' ? 'b' : 'a')!;
  for (const name of 'abc') await cluster.settled(store.put(`k/${name}`, LARGE));
  const calls = new EtcdCalls(store);
  const guard = new RequestGuard({});
  const gateway = jsonGateway(
    { calls, guard, methods: etcdMethods(calls, guard) },
    new MessageMemory(cluster.clock, 200_000),
  );
  const send = (path: string, fields: object, signal?: AbortSignal) => {
    const body = fields instanceof ReadableStream ? fields : JSON.stringify(fields);
    return gateway(
      new Request(`http://localhost/v3/${path}`, { method: 'POST', body, signal, duplex: 'half' } as RequestInit),
    );
  };
  const ask = (...call: Parameters<typeof send>) => cluster.settled(send(...call));
  const waits = async (promise: Promise<unknown>): Promise<boolean> => {
    const ended = vi.fn();
    promise.then(ended, ended);
    await cluster.clock.run(500);
    return ended.mock.calls.length === 0;
  };
  return { cluster, store, calls, send, ask, waits };
}

describe('a JSON gateway whose memory is full', () => {
  it.each(['read', 'cancelled', 'aborted'])(
    'delays a large range response until the previous response is %s',
    async (how) => {
      const { cluster, send, ask, waits } = await openGateway();
      const over = new AbortController();
      const first = await ask('kv/range', ALL, over.signal);
      const second = send('kv/range', ALL);
      expect([await waits(second), await waits(send('kv/range', { ...ALL, keys_only: true }))]).toEqual([true, false]);
      if (how === 'aborted') over.abort();
      else await cluster.settled<unknown>(how === 'read' ? first.json() : first.body!.cancel());
      expect(await waits(second)).toBe(false);
      expect(await cluster.settled((await second).json())).toHaveProperty('kvs.2.value', base64(LARGE));
    },
  );

  it('aborts a range response that the client does not read', async () => {
    const { ask } = await openGateway();
    const stalled = await ask('kv/range', ALL);
    await ask('kv/range', ALL);
    await expect(stalled.text()).rejects.toMatchObject(OVERLOADED);
  });

  it('does not abort a range response that is read slowly', async () => {
    const { cluster, send, ask } = await openGateway();
    const reader = (await ask('kv/range', ALL)).body!.getReader();
    const second = send('kv/range', ALL);
    while (!(await cluster.settled(reader.read())).done) await cluster.clock.run(3000);
    expect((await cluster.settled(second)).status).toBe(200);
  });

  it('aborts a watch whose client stops reading, so that a new watch receives its events', async () => {
    const { cluster, ask } = await openGateway();
    const watch = async () => {
      const reader = (await ask('watch', { create_request: { ...ALL, start_revision: 1 } })).body!.getReader();
      await cluster.settled(reader.read());
      return { reader, line: new TextDecoder().decode((await cluster.settled(reader.read())).value) };
    };
    const stalled = await watch();
    expect(JSON.parse((await watch()).line)).toHaveProperty('result.events.length', 3);
    await expect(stalled.reader.read()).rejects.toMatchObject(OVERLOADED);
  });

  it('delays large requests until a stalled upload is rejected', async () => {
    const { cluster, send, waits } = await openGateway();
    const endless = () => new ReadableStream({ start: (body) => body.enqueue(new Uint8Array(70_000)) });
    const [stalled] = Array.from({ length: 4 }, () => send('kv/put', endless()));
    expect(await waits(send('kv/put', { key: ALL.key }))).toBe(false);
    const large = send('kv/put', { key: ALL.key, value: base64(LARGE) });
    expect(await waits(large)).toBe(true);
    expect([(await cluster.settled(large)).status, (await stalled!).status]).toEqual([200, 503]);
  });

  it('returns 503 once unread transaction responses exceed four times the memory budget', async () => {
    const { ask } = await openGateway();
    const statuses: number[] = [];
    while (statuses.length < 5) statuses.push((await ask('kv/txn', { success: [{ request_range: ALL }] })).status);
    expect(statuses).toEqual([200, 200, 200, 200, 503]);
  });
});

describe('large etcd requests', () => {
  const caller = { signal: new AbortController().signal };

  it('are limited to 3 MiB in flight, while small requests bypass the queue', async () => {
    const { cluster, calls } = await openGateway();
    const begun: number[] = [];
    const { promise, resolve } = Promise.withResolvers<void>();
    const run = (bytes: number) => calls.runInLane(bytes, caller, () => (begun.push(bytes), promise));
    const all = [MIB, MIB, MIB, 65_538, 65_537, 65_536, 1].map(run);
    resolve();
    await cluster.settled(Promise.all(all));
    expect(begun).toEqual([MIB, MIB, MIB, 65_536, 1, 65_538, 65_537]);
  });

  it('are rejected when 512 MiB are pending, until a queued request times out', async () => {
    const { cluster, calls, waits } = await openGateway();
    const run = (bytes: number) => calls.runInLane(bytes, caller, () => Promise.withResolvers<void>().promise);
    void run(511 * MIB);
    const waiting = run(MIB);
    await expect(run(MIB)).rejects.toMatchObject(OVERLOADED);
    await expect(cluster.settled(waiting)).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
    expect(await waits(run(MIB))).toBe(true);
  });
});

it('a range request is queued only if its response is large', async () => {
  const { cluster, store, calls, waits } = await openGateway();
  for (const name of '012') await cluster.settled(store.put(`k/${name}`, ''));
  vi.spyOn(calls.feed, 'yieldTurn').mockReturnValue(Promise.withResolvers<void>().promise);
  const found: boolean[] = [];
  for (const fields of [ALL, { key: base64('k/a') }, { ...ALL, limit: 2 }, { ...ALL, range_end: base64('k/a') }])
    found.push(await waits(calls.range(new JsonFields(fields))));
  expect(found).toEqual([true, true, false, false]);
});

it('`jsonParts` produces the same JSON as serializing the whole response at once', () => {
  const kvs = [0, 1, 49_152, 49_153, 98_306].map((length) => ({
    lease: undefined,
    value: 'ÿ'.repeat(length),
    version: 0,
  }));
  const answer = {
    more: false,
    header: { revision: 3 },
    responses: [{ kvs, keys: [] }, {}],
    keys: [LARGE],
    text: LARGE,
  };
  expect([...jsonParts('', answer)].join('')).toBe(JSON.stringify(toJson(answer)));
});
