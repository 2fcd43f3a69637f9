import { describe, expect, it, vi } from 'vitest';
import type { CoordinationStore } from '../../../src/entries/coordination.ts';
import { defineService, method, RequestError, rpcClient, rpcServer, type } from '../../../src/entries/rpc.ts';
import type { Middleware, OutgoingCall } from '../../../src/entries/rpc.ts';
import { implementSharded, shardClient, type KeyedCall, type OwnedShard } from '../../../src/entries/shards.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { keyIn, never, World } from './world.ts';

const values = { input: type<unknown>(), output: type<unknown>() };
const service = defineService('rooms', { say: method(values), read: method({ ...values, idempotent: true }) });

class Rooms extends World {
  readonly network = new MemoryNetwork();
  /** The id of the process that handled each call, in order. */
  readonly handled: string[] = [];
  handle: (input: unknown, call: KeyedCall, id: string) => unknown = (_, __, id) => id;

  async start(id: string, store: CoordinationStore = this.open(), owns = true) {
    const shards = await this.join(id, { owns }, store);
    const transport = this.network.transport(id);
    const say = (input: unknown, call: KeyedCall) => (this.handled.push(id), this.handle(input, call, id));
    const services = [implementSharded(shards, service, { say, read: say })];
    if (owns) rpcServer({ services, clock: this.clock, onError: () => {} }).listen(transport);
    const client = shardClient(shards, { transport });
    return { shards, transport, client, rooms: client.service(service), key: keyIn(shards, 3) };
  }

  gateway(store?: CoordinationStore) {
    return this.start('gateway', store, false);
  }
}

describe.each(['a', 'gateway'])('a call from %s', (from) => {
  async function setUp() {
    const world = new Rooms();
    const a = await world.start('a');
    await world.untilOwns(a.shards, 4);
    return { world, a, ...(from === 'a' ? a : await world.gateway()) };
  }

  it('reaches the owner with its key, its shard and copies of the values', async () => {
    const { world, a, rooms } = await setUp();
    const [key, lines] = ['café\n100%', ['hello']];
    world.handle = (input, call) => {
      expect(call).toMatchObject({ key, context: { from, metadata: { user: 'ann' } } });
      expect(call.shard).toBe(a.shards.owned(a.shards.shardOf(key)));
      return [input, lines];
    };
    const output = (await rooms.say(key, lines, { metadata: { user: 'ann' } })) as unknown[];
    expect(output).toEqual([lines, lines]);
    if (from === 'a') expect(output).not.toContain(lines);
  });

  it('a running call delays a handover, and the next call waits for the new owner', async () => {
    const { world, rooms, key } = await setUp();
    const done = Promise.withResolvers<string>();
    world.handle = (_, __, id) => (id === 'a' ? done.promise : id);
    const first = rooms.say(key, 1);
    await world.until(() => world.handled.length === 1);
    const b = await world.start('b');
    await world.untilOwns(b.shards, 1);
    const second = rooms.say(key, 2);
    await world.run(500);
    expect(b.shards.owned(3)).toBeUndefined();
    done.resolve('a');
    expect(await world.settled(Promise.all([first, second]))).toEqual(['a', 'b']);
    expect(world.handled).toEqual(['a', 'b']);
  });

  it('a call interrupted by a move is retried if idempotent, and otherwise has an unknown outcome', async () => {
    const { world, rooms, key } = await setUp();
    world.handle = (_, __, id) => (id === 'a' ? never() : id);
    const calls = Promise.allSettled([rooms.say(key, 1), rooms.read(key, 2)]);
    await world.until(() => world.handled.length === 2);
    await world.start('b');
    const cut = { code: 'shard-moved', outcome: 'unknown' };
    expect(await world.settled(calls)).toMatchObject([{ reason: cut }, { value: 'b' }]);
    expect(world.handled).toEqual(['a', 'a', 'b']);
  });

  it('a call is not retried after its handler throws', async () => {
    const { world, a, rooms, key } = await setUp();
    const elsewhere = await world.join('other', { name: 'other', owns: false });
    const failures = [
      [() => Promise.reject(new RequestError('full', 'the room is full')), 'full', 'failed'],
      [() => Promise.reject(new Error('a bug')), 'internal', 'unknown'],
      [() => elsewhere.runOwned('key', () => {}), 'not-owner', 'unknown'],
    ] as const;
    for (const [handle, code, outcome] of failures) {
      world.handle = handle;
      expect(await world.rejection(rooms.read(key, 1))).toMatchObject({ code, outcome });
    }
    expect([world.handled.length, a.shards.status().owned.length]).toEqual([3, 4]);
  });

  it("a timeout or abort rejects the call and aborts the handler's signal", async () => {
    const { world, rooms, key } = await setUp();
    const [signals, controller] = [[] as AbortSignal[], new AbortController()];
    world.handle = (_, { context }) => (signals.push(context.signal), never());
    const timeout = { code: 'timeout', outcome: 'unknown' };
    expect(await world.rejection(rooms.say(key, 1, { timeoutMs: 50 }))).toMatchObject(timeout);
    const call = rooms.say(key, 1, { signal: controller.signal });
    await world.until(() => signals.length === 2);
    controller.abort('enough');
    expect(await world.rejection(call)).toBe('enough');
    await world.until(() => signals.every(({ aborted }) => aborted));
  });
});

describe('calls routed by key', () => {
  it('a call waits for the first owner, and times out with outcome `failed` if there is none', async () => {
    const world = new Rooms();
    const { rooms } = await world.gateway();
    const timeout = { code: 'timeout', outcome: 'failed' };
    expect(await world.rejection(rooms.say('key', 1, { timeoutMs: 50 }))).toMatchObject(timeout);
    const call = rooms.say('key', 1);
    await world.start('a');
    expect(await world.settled(call)).toBe('a');
  });

  it('a former owner rejects calls without forwarding them, and the caller backs off', async () => {
    const world = new Rooms();
    const [a, behind] = [await world.start('a'), world.openCuttable()];
    const { rooms, key, transport } = await world.gateway(behind.store);
    await world.run(10);
    behind.cut();
    const b = await world.start('b');
    await world.untilOwns(b.shards, 2);
    const refused = { code: 'timeout', outcome: 'failed', cause: { code: 'not-owner' } };
    expect(await world.rejection(rooms.say(key, 1, { timeoutMs: 2000 }))).toMatchObject(refused);
    expect(transport.status().peers.find(({ id }) => id === 'a')!.sent).toBeLessThan(20);
    expect(a.transport.status().peers.find(({ id }) => id === 'b')?.sent ?? 0).toBe(0);
    const call = rooms.say(key, 2);
    behind.mend();
    expect([await world.settled(call), world.handled]).toEqual(['b', ['b']]);
  });

  it("a crash leaves a call's outcome unknown; later and idempotent calls reach the next owner", async () => {
    const world = new Rooms();
    const crashing = world.openCuttable();
    const a = await world.start('a', crashing.store);
    const { rooms, key } = await world.gateway();
    world.handle = (_, __, id) => (id === 'a' ? never() : id);
    const cut = Promise.allSettled([rooms.say(key, 1), rooms.read(key, 2)]);
    await world.until(() => world.handled.length === 2);
    crashing.cut();
    await a.transport.close();
    await world.start('b');
    expect(await world.settled(rooms.say(key, 3))).toBe('b');
    expect(await world.settled(cut)).toMatchObject([{ reason: { outcome: 'unknown' } }, { value: 'b' }]);
  });

  it('calls to an owner that has gone silent end when it loses its shard', async () => {
    const world = new Rooms();
    const crashing = world.openCuttable();
    const a = await world.start('a', crashing.store);
    const { rooms, key } = await world.gateway();
    world.handle = (_, __, id) => (id === 'a' ? never() : id);
    const cut = Promise.allSettled([rooms.say(key, 1), rooms.read(key, 2)]);
    await world.until(() => world.handled.length === 2);
    crashing.cut();
    vi.spyOn(a.transport.channel('rpc'), 'trySend').mockReturnValue(null);
    await world.start('b');
    const moved = { code: 'shard-moved', outcome: 'unknown' };
    expect(await world.settled(cut)).toMatchObject([{ reason: moved }, { value: 'b' }]);
  });

  it('an idempotent call is attempted at most three times', async () => {
    const world = new Rooms();
    await world.start('a');
    const { rooms, key } = await world.gateway();
    world.handle = async (_, { shard }) => (await world.open().delete(shard.key), never());
    expect(await world.rejection(rooms.read(key, 1))).toMatchObject({ code: 'shard-moved' });
    expect(world.handled).toHaveLength(3);
    world.handle = () => (world.network.disconnect('a', 'gateway'), never());
    const timeout = { code: 'timeout', outcome: 'unknown' };
    expect(await world.rejection(rooms.read(key, 1, { timeoutMs: 1000 }))).toMatchObject(timeout);
  });

  it('`runOwned` discards the result if the process was frozen during the call', async () => {
    const world = new Rooms();
    const frozen = world.openPausable();
    const { shards } = await world.start('a', frozen.store);
    await world.untilOwns(shards, 4);
    const call = shards.runOwned('key', () => (frozen.pause(), world.clock.advance(2990), 'stale'));
    await expect(call).rejects.toMatchObject({ code: 'shard-moved', outcome: 'unknown' });
  });

  it('nested calls from A to B to A do not deadlock, even during a handover', async () => {
    const world = new Rooms();
    const { rooms, shards, key } = await world.start('a');
    const begin = Promise.withResolvers<void>();
    world.handle = async (path, { context }) => {
      const [next, ...rest] = path as string[];
      await begin.promise;
      return next === undefined ? 'end' : rooms.say(next, rest, { within: context });
    };
    const during = rooms.say(key, ['B', key]);
    await world.until(() => world.handled.length === 1);
    await world.start('b');
    await world.untilOwns(shards, 2);
    begin.resolve();
    expect(await world.rejection(during)).toMatchObject({ code: 'shard-moved' });
    expect(await world.settled(rooms.say(key, ['B', key]))).toBe('end');
  });

  it("the guide's in-memory chat room loses no data on a shard move or a failed write", async () => {
    const world = new Rooms();
    const store = world.open();
    const memory = new WeakMap<OwnedShard, Map<string, Promise<string[]>>>();
    let loads = 0;
    world.handle = async (line, { key, shard }) => {
      const rooms = memory.get(shard) ?? memory.set(shard, new Map()).get(shard)!;
      const load = async () => (loads++, JSON.parse((await store.get(`rooms/${key}`))?.text ?? '[]') as string[]);
      const changed = (rooms.get(key)?.catch(load) ?? load()).then(async (lines) => {
        lines.push(line as string);
        if (line === 'bad') throw new Error('after a change of memory');
        await store.put(`rooms/${key}`, JSON.stringify(lines), { guard: shard });
        return lines;
      });
      rooms.set(key, changed);
      return (await changed).length;
    };
    const { rooms, key } = await world.start('a');
    await world.settled(Promise.allSettled(['1', '2', 'bad', '3'].map((line) => rooms.say(key, line))));
    await world.untilOwns((await world.start('b')).shards, 2);
    await world.settled(Promise.all(['4', '5'].map((line) => rooms.say(key, line))));
    expect([(await store.get(`rooms/${key}`))!.text, loads]).toEqual(['["1","2","3","4","5"]', 3]);
  });

  it('closing the client rejects waiting calls', async () => {
    const { rooms, client } = await new Rooms().gateway();
    const call = rooms.say('key', 1).catch((error: unknown) => error);
    await client.close();
    expect(await call).toMatchObject({ code: 'closed', outcome: 'failed' });
    await expect(rooms.say('key', 1)).rejects.toMatchObject({ code: 'closed' });
  });

  it('rejects invalid keys, streaming methods, and a shards id that differs from the transport id', async () => {
    const world = new Rooms();
    const { rooms, shards, client } = await world.start('a');
    for (const key of ['', undefined, '\ud800', 'k'.repeat(256)])
      await expect(rooms.say(key!, 1)).rejects.toMatchObject({ code: 'invalid-option' });
    expect(await world.settled(rooms.say('k'.repeat(255), 1))).toBe('a');
    const transport = world.network.transport('plain');
    const plain = rpcClient({ transport, servers: ['a'], clock: world.clock }).service(service);
    await expect(plain.say(1)).rejects.toMatchObject({ code: 'invalid-input', outcome: 'failed' });
    const streaming = defineService('feed', { follow: method({ stream: 'server' }) });
    expect(() => client.service(streaming)).toThrow('methods.follow.stream');
    expect(() => implementSharded(shards, streaming, { follow() {} })).toThrow('methods.follow.stream');
    expect(() => implementSharded(shards, service, {} as never)).toThrow('handlers.say');
    expect(() => shardClient(shards, { transport })).toThrow('the id of the transport');
  });
});

it('a client runs its middleware once around a call', async () => {
  const world = new Rooms();
  const { shards, transport, key } = await world.start('a');
  const client = shardClient(shards, {
    transport,
    middleware: [(next) => async (input, call) => [await next(input, call)]],
  });
  expect(await world.settled(client.service(service).say(key, 1))).toEqual(['a']);
});

it('a client uses middleware that is added before `service` is called', async () => {
  const world = new Rooms();
  const { shards, transport, key } = await world.start('a');
  const middleware: Middleware<OutgoingCall>[] = [];
  const client = shardClient(shards, { transport, middleware });
  middleware.push((next) => async (input, call) => [await next(input, call)]);
  expect(await world.settled(client.service(service).say(key, 1))).toEqual(['a']);
});

it("aborting a retried call rejects with the signal's exact reason", async () => {
  const world = new Rooms();
  const { rooms, key } = await world.start('a');
  const caller = new AbortController();
  const reason = new RequestError('not-owner', 'the caller has lost its own shard');
  const moved = new RequestError('shard-moved', 'moved', { outcome: 'unknown' });
  world.handle = vi.fn(never).mockRejectedValueOnce(moved);
  const call = rooms.read(key, 1, { signal: caller.signal });
  await world.until(() => world.handled.length === 2);
  caller.abort(reason);
  await expect(call).rejects.toBe(reason);
});
