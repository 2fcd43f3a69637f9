import { describe, expect, it } from 'vitest';
import { defineService, method, type, type CallOptions } from 'quorate/rpc';
import type { OutgoingCall } from '../../../src/traffic/rpc/outgoing-call.ts';
import { withoutAnnouncements } from '../../../src/traffic/rpc/exact-wire.ts';
import { serviceClient } from '../../../src/traffic/rpc/service-client.ts';

const numbers = { input: type<number>(), output: type<number>() };
const service = defineService('s', {
  one: method({ ...numbers, timeoutMs: 70 }),
  many: method({ ...numbers, timeoutMs: 70, stream: 'server' }),
});

describe.each(['one', 'many'])('a call to the method `%s`', (name) => {
  function sent(options: CallOptions): Promise<OutgoingCall> {
    return new Promise((resolve, reject) => {
      const client = serviceClient(service, {
        middleware: [],
        timeoutMs: 900,
        send: (_, call) => new Promise(() => resolve(call)),
      });
      (name === 'one' ? client.one(1, options) : client.many(1, options).next()).catch(reject);
    });
  }

  it.each(['own', 'outer'] as const)(
    'is aborted by the %s signal when both its own signal and a parent signal are set',
    async (which) => {
      const both = { own: new AbortController(), outer: new AbortController() };
      const call = await sent({
        signal: both.own.signal,
        within: { signal: both.outer.signal, timeLeftMs: 30 },
        key: 'k',
      });
      both[which].abort(which);
      expect([call.signal?.reason, call.key, call.timeoutMs]).toEqual([which, 'k', 30]);
    },
  );

  it("prefers its own timeout to the method's default and to a longer parent deadline", async () => {
    expect((await sent({ timeoutMs: 130, within: { timeLeftMs: 500 } })).timeoutMs).toBe(130);
    expect((await sent({})).timeoutMs).toBe(70);
  });

  it('is not sent when the outer call has no time left', async () => {
    await expect(sent({ within: { timeLeftMs: 0 } })).rejects.toMatchObject({ code: 'timeout', outcome: 'failed' });
  });

  it("inherits the parent call's global metadata, but its own values take precedence", async () => {
    const within = { metadata: { secret: 's', 'global-a': 'outer', 'global-b': 'outer' } };
    const { metadata } = await sent({ metadata: Object.freeze({ 'global-a': 'own' }), within });
    expect(withoutAnnouncements(metadata)).toEqual({ 'global-a': 'own', 'global-b': 'outer' });
  });
});

it('a call returns a promise even when middleware returns synchronously', async () => {
  const { one } = serviceClient(service, { middleware: [() => () => 7], timeoutMs: 900, send: async () => 0 });
  await expect(one(1)).resolves.toBe(7);
});

it.each([null, {}, 'abc'])('%j is refused as the input of a client stream', async (items) => {
  const sink = defineService('s', { sum: method({ ...numbers, stream: 'client' }) });
  const { sum } = serviceClient(sink, { middleware: [], timeoutMs: 900, send: async () => 0 });
  await expect(sum(items as never)).rejects.toMatchObject({ code: 'invalid-option' });
});
