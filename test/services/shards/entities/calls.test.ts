import { describe, expect, expectTypeOf, it } from 'vitest';
import {
  defineService,
  implement,
  method,
  RequestError,
  rpcClient,
  rpcServer,
  type,
} from '../../../../src/entries/rpc.ts';
import { openEntities, type EntityContext, type EntityEvent } from '../../../../src/entries/shards.ts';
import { createTransport } from '../../../../src/entries/transport/custom.ts';
import { never } from '../world.ts';
import { keyIn, setUp, World } from './world.ts';

const range = (length: number): number[] => Array.from({ length }, (_, n) => n);

describe.each(['a', 'web'] as const)('a call from %s', (from) => {
  it('gets copies of its arguments and result, with dates, bytes and undefined', async () => {
    const { world, [from]: rooms } = await setUp();
    const args = [
      undefined,
      2n ** 64n,
      null,
      1.5,
      'é',
      new Date(5),
      Buffer.of(1),
      Uint8Array.of(2),
      { at: [new Date(6)] },
    ];
    let received: unknown;
    world.scripts['echo'] = (_, ...values) => (received = values).at(-1);
    const result = await world.settled(rooms.get('lobby').run('echo', ...args));
    expect(received).toStrictEqual(args);
    expect(result).toStrictEqual(args.at(-1));
    expect(result).not.toBe(args.at(-1));
    expect(await world.settled(rooms.get('lobby').run('echo', undefined))).toBeUndefined();
  });

  it('runs alone, and in the order in which it was made', async () => {
    const { world, [from]: rooms } = await setUp();
    const steps: string[] = [];
    world.scripts['step'] = async (_, n: number) => {
      steps.push(`begin ${n}`);
      await world.sleep(30 - 10 * n);
      steps.push(`end ${n}`);
    };
    await world.settled(Promise.all(range(3).map((n) => rooms.get('lobby').run('step', n))));
    expect(steps).toEqual(['begin 0', 'end 0', 'begin 1', 'end 1', 'begin 2', 'end 2']);
    expect(world.log).toEqual(['a opens lobby']);
  });

  it('keeps its order and succeeds while the key moves', async () => {
    const { world, a, [from]: rooms } = await setUp();
    await world.start('b');
    const key = keyIn(a.status().shards.owned[0]!);
    const seen: number[] = [];
    world.scripts['add'] = async ({ id }, n: number) => (await world.sleep(3), seen.push(n), id);
    const calls = range(20).map((n) => rooms.get(key).run('add', n));
    await world.run(20);
    const closing = a.close();
    for (let n = 20; n < 60 && from === 'web'; n++) {
      calls.push(rooms.get(key).run('add', n));
      await world.clock.run(1);
    }
    const places = await world.settled(Promise.all(calls));
    expect(seen).toEqual(range(calls.length));
    expect(new Set(places)).toEqual(new Set(['a', 'b']));
    await world.settled(closing);
  });
});

it('infers the types of methods and messages', async () => {
  const world = new World();
  const rooms = await openEntities(world.open(), {
    name: 'rooms',
    transport: world.network.transport('a'),
    open: async (_, { publish }: EntityContext<string>) => ({ size: 1, say: (line: string) => (publish(line), 1) }),
    close: (room) => expectTypeOf(room.size).toBeNumber(),
  });
  expectTypeOf(rooms.get('a')).toEqualTypeOf<{ readonly say: (line: string) => Promise<number> }>();
  expectTypeOf(rooms.subscribe('a')).toExtend<AsyncIterable<EntityEvent<string>>>();
  expect(await world.settled(rooms.get('a').say('hello'))).toBe(1);
});

it('calls the methods of a class, but not its constructor, its fields or those of Object', async () => {
  class Counter {
    value = 0;
    add() {
      return ++this.value;
    }
  }
  const { world, web } = await setUp({ open: () => new Counter() as never });
  const counter = web.get('c') as unknown as Record<'add' | 'value', () => Promise<number>>;
  expect(await world.settled(counter.add())).toBe(1);
  expect(await world.rejection(counter.value())).toMatchObject({ code: 'unknown-method', outcome: 'failed' });
  expect([await counter, JSON.stringify(counter), counter.constructor]).toEqual([counter, '{}', Object]);
  expect(await world.settled(counter.add())).toBe(2);
});

it('lets different keys run at the same time', async () => {
  const { world, web } = await setUp();
  world.scripts['hang'] = never;
  void web
    .get(keyIn(0))
    .run('hang')
    .catch(() => {});
  expect(await world.settled(web.get(keyIn(0, 1)).place())).toBe('a');
});

it('returns the state as it was when the method ended, even if the next call changes it at once', async () => {
  const { world, web } = await setUp();
  const lines: string[] = [];
  Object.assign(world.scripts, { read: async () => lines, add: () => lines.push('late') });
  const [read] = await world.settled(Promise.all([web.get('lobby').run('read'), web.get('lobby').run('add')]));
  expect(read).toEqual([]);
});

it('sends the arguments as they were at the call, even if it waits for an owner', async () => {
  const world = new World();
  const [web, lines] = [await world.gateway(), ['first']];
  world.scripts['echo'] = (_, value) => value;
  const call = web.get('lobby').run('echo', lines);
  lines.push('second');
  await world.start('a');
  expect(await world.settled(call)).toEqual(['first']);
});

it('refuses only the calls beyond maxQueued', async () => {
  const { world, a, web } = await setUp({ maxQueued: 2 });
  world.scripts['wait'] = () => world.sleep(100);
  const calls = Promise.allSettled(range(5).map(() => web.get('lobby').run('wait')));
  await world.run(10);
  expect(a.status().queued).toBe(2);
  const results = await world.settled(calls);
  expect(results.map(({ status }) => status).join()).toBe('fulfilled,fulfilled,fulfilled,rejected,rejected');
  expect(results[4]).toMatchObject({
    reason: { code: 'overloaded', outcome: 'failed', message: expect.stringMatching(/maxQueued/) },
  });
  expect(a.status().queued).toBe(0);
});

it('limits the calls that wait for a key without an owner', async () => {
  const world = new World();
  const web = await world.gateway('web', { maxQueued: 1, timeoutMs: 100 });
  const errors = await world.settled(
    Promise.all(
      range(3).map(() =>
        web
          .get('lobby')
          .place()
          .catch((error) => error),
      ),
    ),
  );
  expect(errors).toMatchObject([{ code: 'timeout', outcome: 'failed' }, { code: 'timeout' }, { code: 'overloaded' }]);
});

it.each(['timeout', 'signal'])('does not run a queued call after its %s', async (limit) => {
  const { world, a, web } = await setUp({ maxQueued: 1 });
  const controller = new AbortController();
  world.scripts['wait'] = () => world.sleep(500);
  const first = web.get('lobby').run('wait');
  const options = limit === 'timeout' ? { timeoutMs: 50 } : { signal: controller.signal };
  world.clock.after(50, () => controller.abort(new Error('gave up')));
  const error = await world.rejection(web.get('lobby', options).run('wait'));
  expect(error).toMatchObject(limit === 'timeout' ? { code: 'timeout' } : { message: 'gave up' });
  await world.settled(Promise.all([first, web.get('lobby').place()]));
  expect(a.status().calls).toBe(2);
});

it('rejects a call that waits for an owner when its signal aborts, and never sends it', async () => {
  const world = new World();
  const [web, controller] = [await world.gateway(), new AbortController()];
  const call = web.get('lobby', { signal: controller.signal }).place();
  controller.abort();
  expect(await world.rejection(call)).toBe(controller.signal.reason);
  await world.start('a');
  await world.run(1000);
  expect(world.log).toEqual([]);
});

it('passes on a RequestError, and keeps the entity open', async () => {
  const { world, web } = await setUp();
  world.scripts['refuse'] = () => Promise.reject(new RequestError('full', 'the room is full'));
  const error = await world.rejection(web.get('lobby').run('refuse'));
  expect(error).toMatchObject({ code: 'full', message: 'the room is full', outcome: 'failed' });
  await world.settled(web.get('lobby').place());
  expect([world.log, world.errors]).toEqual([['a opens lobby'], []]);
});

it.each([
  ['throws', () => JSON.parse('secret'), 1],
  ['rejects', () => Promise.reject(new Error('secret')), 1],
  ['returns a value that cannot be sent', () => new Map(), 1],
  ['reports an unknown outcome', () => Promise.reject(new RequestError('x', 'x', { outcome: 'unknown' })), 0],
])('opens an entity again before the next call if a method %s', async (_, script, reports) => {
  const { world, web } = await setUp();
  world.scripts['fail'] = script;
  const [failed, next] = [web.get('lobby').run('fail'), web.get('lobby').place()];
  const error = await world.rejection(failed);
  expect(error).toMatchObject({ outcome: 'unknown', message: expect.not.stringContaining('secret') });
  await world.settled(next);
  expect(world.log).toEqual(['a opens lobby', 'a closes lobby: failed', 'a opens lobby']);
  expect(world.errors).toHaveLength(reports);
});

it('fails a call without running it if open throws, and tries again for the next', async () => {
  const { world, a, web } = await setUp();
  const cause = new Error('the database is down');
  world.scripts['open'] = () => (delete world.scripts['open'], Promise.reject(cause));
  const [failed, next] = [web.get('lobby').place(), web.get('lobby').place()];
  expect(await world.rejection(failed)).toMatchObject({ code: 'open-failed', outcome: 'failed' });
  expect([await world.settled(next), world.errors, a.status().open]).toEqual(['a', [cause], 1]);
});

it('rejects the result of an owner that was paused beyond its lease, and fences its write', async () => {
  const world = new World();
  const { store, pause, resume } = world.openPausable();
  const a = await world.start('a', {}, store);
  const woken = Promise.withResolvers<void>();
  let write: unknown;
  world.scripts['save'] = async ({ context: { guard } }) => {
    await woken.promise;
    write = await store.put('row', 'stale', { guard }).catch((error) => error.code);
  };
  const web = await world.gateway();
  const [saving, queued] = [
    web
      .get('lobby')
      .run('save')
      .catch((error) => error),
    web.get('lobby').place(),
  ];
  await world.run(50);
  pause();
  await world.start('b');
  await world.run(3200);
  woken.resolve();
  resume();
  expect(await world.settled(saving)).toMatchObject({ code: 'shard-moved', outcome: 'unknown' });
  await world.settled(queued);
  expect(write).toBe('not-held');
  expect(world.contexts[0]!.signal.aborted).toBe(true);
  expect(world.contexts[1]!.token).toBeGreaterThan(world.contexts[0]!.token);
  expect(a.status().closed.lost).toBe(1);
});

it('makes no request to the store', async () => {
  const world = new World();
  let requests = 0;
  const a = await world.start(
    'a',
    { ttlMs: 600_000 },
    world.openIntercepted((call) => (requests++, call())),
  );
  const before = requests;
  await world.settled(Promise.all(range(100).map((n) => a.get(`k${n}`).place())));
  expect(requests).toBe(before);
});

it('runs each call once and in order on a transport that duplicates and reorders packets', async () => {
  const world = new World();
  let sent = 0;
  const transports = new Map<string, ReturnType<typeof createTransport>>();
  for (const id of ['a', 'web']) {
    const send = (packet: Uint8Array, to: { id: string }) => {
      for (const ms of [1 + ((sent++ * 7) % 5), 20])
        world.clock.after(ms, () => transports.get(to.id)!.receive(packet));
    };
    transports.set(id, createTransport({ id, send }));
  }
  await world.start('a', { transport: transports.get('a')! });
  const web = await world.gateway('web', { transport: transports.get('web')! });
  const seen: number[] = [];
  world.scripts['add'] = (_, n: number) => seen.push(n);
  await world.settled(Promise.all(range(20).map((n) => web.get('lobby').run('add', n))));
  await world.run(100);
  expect(seen).toEqual(range(20));
});

it('shares a transport with an RPC server and with other entities', async () => {
  const { world, a, web } = await setUp();
  const { clock } = world;
  const service = defineService('s', { ping: method({ output: type<string>() }) });
  rpcServer({ services: [implement(service, { ping: () => 'pong' })], clock }).listen(a.transport);
  const users = await world.start('a', { name: 'users', transport: a.transport });
  const ping = rpcClient({ transport: web.transport, servers: ['a'], clock })
    .service(service)
    .ping();
  const results = Promise.all([ping, users.get('ann').place(), web.get('lobby').place()]);
  expect(await world.settled(results)).toEqual(['pong', 'a', 'a']);
});

it('refuses an address that leads each caller to its own machine', async () => {
  await expect(new World().start('a', { address: '0.0.0.0:4000' })).rejects.toThrow(/address.*other machines/);
});

it('refuses a reference as an argument', async () => {
  const { world, web } = await setUp();
  const error = await world.rejection(web.get('lobby').publish({ peer: web.get('other') }));
  expect(error).toMatchObject({ code: 'not-encodable', outcome: 'failed' });
});

it('lets more than 10,000 keys and a subscription wait for their first owner', async () => {
  const world = new World();
  const web = await world.gateway();
  const calls = Promise.all(range(10_001).map((n) => web.get(`k${n}`).place()));
  const first = web.subscribe('lobby').next();
  await world.start('a');
  expect(await world.settled(calls)).toHaveLength(10_001);
  expect(await world.settled(first)).toMatchObject({ value: { type: 'resync' } });
});

it('sends no call to an owner that has announced its shutdown, even if the store still lists it', async () => {
  const world = new World();
  const a = await world.start('a');
  const { store, cut, mend } = world.openCuttable();
  const web = await world.start('web', { open: undefined as never }, store);
  await world.settled(web.get('lobby').place());
  cut();
  await world.settled(a.close());
  const call = web.get('lobby').place();
  await a.transport.close();
  mend();
  await world.start('b');
  expect(await world.settled(call)).toBe('b');
});

it.each([
  ['gets no owner', false, 'failed'],
  ['gets an owner and hangs', true, 'unknown'],
])('counts the timeout from the start of a call that waits, and then %s', async (_, hasOwner, outcome) => {
  const world = new World();
  const web = await world.gateway('web', { timeoutMs: 2000 });
  world.scripts['hang'] = never;
  let error: unknown;
  const call = web.get('lobby').run('hang');
  call.catch((reason: unknown) => (error = reason));
  await world.run(1000);
  await (hasOwner ? world.start('a') : world.run(200));
  await world.run(900);
  expect(error).toMatchObject({ code: 'timeout', outcome });
});

it('does not take the calls of a restarted process for duplicates', async () => {
  const { world, web } = await setUp();
  await world.settled(web.get('lobby').place());
  await world.settled(web.close());
  const restarted = await world.gateway('web', { transport: web.transport });
  expect(await world.settled(restarted.get('lobby').place())).toBe('a');
});

it('opens an entity again after the store has refused one of its writes', async () => {
  const { world, web } = await setUp();
  const store = world.open();
  await store.put('row', 'newer');
  world.scripts['save'] = () => store.put('row', 'stale', { ifRevision: 0n });
  await world.rejection(web.get('lobby').run('save'));
  await world.settled(web.get('lobby').place());
  expect(world.log).toEqual(['a opens lobby', 'a closes lobby: failed', 'a opens lobby']);
});

it('does not begin a method if the lease ran out during open', async () => {
  const world = new World();
  const { store, pause } = world.openPausable();
  const a = await world.start('a', {}, store);
  const web = await world.gateway();
  world.scripts['open'] = () => (pause(), world.sleep(3200));
  await world.rejection(web.get('lobby').place());
  expect(a.status()).toMatchObject({ opened: 1, calls: 0 });
});
