import { expect, it, vi } from 'vitest';
import { QuorateError, TimeoutError } from '../../../../src/core/errors.ts';
import { accessOf, storeStatus } from '../../../../src/services/coordination/embedded/access.ts';
import { toStoreClient } from '../../../../src/services/coordination/embedded/client.ts';
import { EmbeddedEngine } from '../../../../src/services/coordination/embedded/engine.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';

const { signal } = new AbortController();

/** Opens a store on a mock cluster client whose commands and queries all time out. */
function open() {
  const time = new VirtualTime();
  const signals: unknown[] = [];
  const client = {
    ask: vi.fn(async (): Promise<unknown> => []),
    with(settings: { signal?: AbortSignal }) {
      const call = () => {
        signals.push(settings.signal);
        return Promise.reject(new TimeoutError('it', 1));
      };
      return new Proxy({}, { get: () => call });
    },
  };
  const whole = new Proxy(client, { get: (known, name): unknown => Reflect.get(known, name) ?? (() => signal) });
  const store = toStoreClient(whole as never, { clock: time.clock, random: () => 0.5 });
  return { time, store, signals, ask: client.ask, engine: new EmbeddedEngine(accessOf(store)) };
}

it.each<[string, (engine: EmbeddedEngine, given: AbortSignal) => Promise<unknown>]>([
  ['openSession', (engine, given) => engine.openSession(1000, given)],
  ['get', (engine, given) => engine.get('a', given)],
  ['put', (engine, given) => engine.put('a', '', {}, given)],
  ['enqueue', (engine, given) => engine.enqueue('a', 'b', '', undefined, given)],
  ['delete', (engine, given) => engine.delete('a', {}, given)],
  ['list', (engine, given) => engine.list('a', given)],
  ['count', (engine, given) => engine.count('a', given)],
  ['previous', (engine, given) => engine.previous('a', 1n, given)],
])("%s forwards each call's signal, and reports a timeout with outcome `unknown`", async (_, call) => {
  const { engine, signals } = open();
  for (const given of [signal, new AbortController().signal, signal]) {
    await expect(call(engine, given)).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(signals.pop()).toBe(given);
  }
});

it('renewals and watches are sent as idempotent, and the watch timeout exceeds the long poll', async () => {
  const { store, engine, ask } = open();
  await accessOf(store).renew(['7'], signal);
  ask.mockResolvedValue({ changes: null, revision: 9 });
  expect(await engine.changesAfter('a', 3n, signal)).toEqual({ changes: null, revision: 9n });
  expect(ask.mock.calls).toMatchObject([
    [{ renew: ['7'] }, { signal, idempotent: true }],
    [{ watch: { from: 'a', to: 'b', after: 3 } }, { signal, idempotent: true, timeoutMs: 40_000 }],
  ]);
});

it('`storeStatus` retries during an outage, but eventually gives up', async () => {
  const { time, store, ask } = open();
  ask.mockImplementation(async () => {
    time.clock.advance(4000);
    throw new QuorateError('unavailable', 'no leader');
  });
  const failed = storeStatus(store).catch((error: unknown) => error);
  await time.settled(failed);
  expect(ask).toHaveBeenCalledTimes(3);
});
