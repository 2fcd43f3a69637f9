import { getEventListeners } from 'node:events';
import { describe, expect, it } from 'vitest';
import { defineService, implement, method, type } from 'quorate/rpc';
import { VirtualClock } from 'quorate/testing';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { ServedCall } from '../../../src/traffic/rpc/call-context.ts';
import { CallMemory } from '../../../src/traffic/rpc/call-memory.ts';
import { OpenCalls } from '../../../src/traffic/rpc/open-calls.ts';
import { mathScene } from './math-service.ts';
import { Scene } from './scene.ts';

function setUp(timeoutMs = 70) {
  const clock = new VirtualClock(1234);
  const caller = new AbortController();
  const signals = new OpenCalls<ServedCall>(clock);
  const arrived = { from: 'ann', metadata: 'a:1:2\n', timeoutMs, caller };
  const call = new ServedCall({ service: 's', method: 'm', stream: 'none', hasInputSchema: false }, arrived, {
    signals,
    memory: new CallMemory(),
    report() {},
    warner: { warn() {}, warnOnce() {} },
  });
  return { clock, caller, signals, call };
}

describe('the context of a handler', () => {
  it('keeps its deadline when its signal is read late', () => {
    const { clock, call } = setUp();
    clock.advance(50);
    const { signal } = call;
    clock.advance(19);
    expect([signal.aborted, call.timeLeftMs]).toEqual([false, 1]);
    clock.advance(3);
    expect([signal.aborted, call.timeLeftMs]).toEqual([true, 0]);
  });

  it('is aborted by a server that closes, even without a deadline', () => {
    const { signals, call } = setUp(Infinity);
    const { signal } = call;
    signals.close((open) => open.abort('closed'));
    expect(signal.reason).toBe('closed');
  });

  it.each(['before', 'after'])(
    'leaks no abort listener or timer when `signal` is first read %s the call ends',
    (when) => {
      const { clock, caller, call } = setUp();
      const early = when === 'before' ? call.signal : undefined;
      call.end('ok', undefined);
      const signal = early ?? call.signal;
      clock.advance(100);
      expect([signal.aborted, getEventListeners(caller.signal, 'abort')]).toEqual([false, []]);
    },
  );

  it('keeps what middleware adds to its metadata', () => {
    const { call } = setUp();
    call.metadata['b'] = '3';
    expect(call.metadata).toEqual({ a: '1:2', b: '3' });
  });

  it('sets `isLogged` if any of its observers is a logger', () => {
    const { call } = setUp();
    for (const isLog of [false, true, false]) call.observe(() => {}, isLog);
    expect(call.isLogged).toBe(true);
  });
});

it('a call expires at its deadline even if its signal was never read', () => {
  const { clock, call } = setUp();
  clock.advance(69);
  expect(call.isAbandoned).toBe(false);
  clock.advance(1);
  expect(call.isAbandoned).toBe(true);
});

it('observers are notified innermost first when a call ends, and none can be added afterwards', () => {
  const { call } = setUp();
  const heard: string[] = [];
  for (const name of 'abc') call.observe((code) => heard.push(`${name} ${code}`), false);
  call.end('timeout', null);
  expect(heard).toEqual(['c timeout', 'b timeout', 'a timeout']);
  expect(call.observe(() => {}, false)).toBe(false);
});

const shop = defineService('shop', { ask: method({ input: type<null>(), output: type<unknown>() }) });

it('a call does not inherit metadata from the previous call', async () => {
  const scene = new Scene();
  await scene.server('s', implement(shop, { ask: (_, { metadata }) => metadata }));
  const client = (await scene.client(['s'])).service(shop);
  await scene.settled(client.ask(null, { metadata: { tenant: 't', authorization: 'ann' } }));
  expect(await scene.settled(client.ask(null, { metadata: { tenant: 't' } }))).toEqual({ tenant: 't' });
});

it("a call's own metadata overrides global metadata inherited from its parent call", async () => {
  const scene = new Scene();
  await scene.server('s', implement(shop, { ask: (_, { metadata }) => metadata }));
  const client = (await scene.client(['s'])).service(shop);
  const options = { metadata: { 'global-user': 'own' }, within: { metadata: { 'global-user': 'outer' } } };
  expect(await scene.settled(client.ask(null, options))).toEqual({ 'global-user': 'own' });
});

describe('the signal of a handler', () => {
  it('is already aborted when first read after the caller has cancelled', async () => {
    let aborted: boolean | undefined;
    const { time, echo } = await mathScene({
      async echo(_, context) {
        await sleepInBackground(time.clock, 50);
        aborted = context.signal.aborted;
      },
    });
    const controller = new AbortController();
    const call = echo(1, { signal: controller.signal });
    await time.clock.run(10);
    controller.abort();
    await time.rejection(call);
    await time.until(() => aborted !== undefined);
    expect(aborted).toBe(true);
  });
});

describe("a handler's grace period", () => {
  it('survives an early cancellation', () => {
    const { clock, caller, call } = setUp();
    call.setGracePeriod(1000);
    const { signal } = call;
    caller.abort();
    clock.advance(999);
    expect(signal.aborted).toBe(false);
    clock.advance(1);
    expect(signal.aborted).toBe(true);
  });

  it('is included in `timeLeftMs`, but does not delay `isAbandoned`', () => {
    const { clock, call } = setUp();
    call.setGracePeriod(1000);
    clock.advance(100);
    expect([call.timeLeftMs, call.isAbandoned]).toEqual([970, true]);
  });

  it('leaves no timer when a call ends after both a cancellation and its deadline', () => {
    const { clock, caller, call } = setUp();
    call.setGracePeriod(1000);
    const { signal } = call;
    caller.abort();
    clock.advance(100);
    call.end('ok', undefined);
    clock.advance(2000);
    expect(signal.aborted).toBe(false);
  });
});

it('a signal first read during the grace period is aborted when the server has closed', () => {
  const { caller, signals, call } = setUp();
  call.setGracePeriod(1000);
  caller.abort();
  const { signal } = call;
  signals.close((open) => open.abort('closed'));
  expect(signal.reason).toBe('closed');
  call.end('ok', undefined);
});
