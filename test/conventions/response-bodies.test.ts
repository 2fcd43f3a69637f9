import { getEventListeners } from 'node:events';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { hedged } from 'quorate/balancer/layers';
import { gather, majority, readRepair, sloppyQuorum } from 'quorate/quorum';
import { TimeLimit, wrap } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

/** A fake response body. Like a real stream, it listens to its signal without keeping a reference to the signal. */
class Body {
  readonly bodyUsed = false;
  abortedBy: unknown;
  constructor(signal: AbortSignal) {
    signal.addEventListener('abort', () => (this.abortedBy = signal.reason));
  }
}

const clock = new VirtualClock();
const system = majority(['a', 'b', 'c']);
const read = (member: string, signal: AbortSignal) =>
  new Promise<Body>((resolve) => member !== 'c' && resolve(new Body(signal)));
const limit = (scope: 'total' | 'attempt') => new TimeLimit({ timeoutMs: 100, scope, clock });

const calls: Record<string, (signal: AbortSignal) => Promise<Body>> = {
  TimeLimit: (signal) => limit('total').run((own) => read('a', own), { signal }),
  'two time limits': (signal) => wrap(limit('total'), limit('attempt')).run((own) => read('a', own), { signal }),
  hedged: (signal) =>
    hedged(new RoundRobin(['a']), (node, own) => read(node, own.signal), {
      idempotent: true,
      delayMs: 9,
      signal,
      clock,
    }),
  gather: async (signal) => (await gather(read, system, { signal, clock })).yes.get('a')!,
  stopRest: async (signal) => (await gather(read, system, { signal, clock, stopRest: true })).yes.get('a')!,
  sloppyQuorum: async (signal) =>
    (await sloppyQuorum(read, system, { fallbacks: [], signal, clock, stopRest: true })).yes.get('a')!.answer,
  readRepair: async (signal) => {
    const systems = { read: system, write: system };
    return (await readRepair({ systems, read, write: async () => {}, compare: () => 0, signal, clock })).value;
  },
};

async function collectGarbage(): Promise<void> {
  await new Promise(setImmediate);
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
}

describe.each(Object.entries(calls))('a response body returned through %s', (_, call) => {
  it("is aborted only by the caller's signal, even after timeouts and garbage collection", async () => {
    const caller = new AbortController();
    const body = await call(caller.signal);
    await clock.run(60_000);
    await collectGarbage();
    caller.abort('cancelled');
    expect(body.abortedBy).toBe('cancelled');
  });

  it('leaves no listener on a long-lived signal after garbage collection', async () => {
    const { signal } = new AbortController();
    await call(signal).then(() => clock.run(60_000));
    await expect.poll(() => collectGarbage().then(() => getEventListeners(signal, 'abort'))).toEqual([]);
  });
});

it('`gather` with `stopRest` aborts the signals of requests that returned no body', async () => {
  const signals: AbortSignal[] = [];
  await gather(async (_, signal) => signals.push(signal), system, { stopRest: true, clock });
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true, true]);
});
