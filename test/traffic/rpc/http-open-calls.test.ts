import { describe, expect, it, vi } from 'vitest';
import { logging } from 'quorate/rpc';
import { nextTurn } from '../../support/next-turn.ts';
import { openBody, scene } from './connect/scene.ts';

const PLAIN = { 'content-type': 'application/json' };

describe.each([
  ['plain HTTP', PLAIN],
  ['Connect', { ...PLAIN, 'connect-protocol-version': '1' }],
])('%s', (_, headers) => {
  it.each<[string, string, (response: Response, caller: AbortController) => unknown]>([
    ['reads it', 'ok', (response) => response.text()],
    ['cancels it', 'cancelled', (response) => response.body!.cancel()],
    ['leaves', 'cancelled', (_, caller) => caller.abort()],
  ])('when the client of a large response %s, logs the call as %s', async (_, code, act) => {
    const write = vi.fn();
    const caller = new AbortController();
    const { handler, server, errors } = scene({ one: () => 'x'.repeat(1e6) }, {}, { middleware: [logging(write)] });
    const request = new Request('http://api/echo/one', { method: 'POST', body: '1', headers, signal: caller.signal });
    await act(await handler(request), caller);
    await nextTurn();
    expect([write.mock.calls, server.status().running, errors]).toMatchObject([[[{ code }]], 0, []]);
  });

  it('closes without waiting for a large answer, which can still be read', async () => {
    const write = vi.fn();
    const options = { middleware: [logging(write)] };
    const { send, server } = scene({ one: () => 'x'.repeat(1e6) }, {}, options);
    const response = await send('echo/one', '1', headers);
    expect(server.status().running).toBe(0);
    await server.close({ timeoutMs: 1e6 });
    expect(await response.json()).toHaveLength(1e6);
    await nextTurn();
    expect([write.mock.calls, server.status().running]).toMatchObject([[[{ code: 'ok' }]], 0]);
  });

  it('refuses calls beyond `maxCalls` until handlers finish, even if their callers disconnect', async () => {
    const { promise, resolve } = Promise.withResolvers<void>();
    const caller = new AbortController();
    const { send } = scene({ one: () => promise }, { maxCalls: 3 }, { log() {} });
    const call = async (init?: RequestInit) =>
      (await send('echo/one', '1', headers, init)).headers.get('quorate-error');
    const open = [call(), call(), call({ signal: caller.signal })];
    await nextTurn();
    caller.abort();
    expect([await call(), await call()]).toEqual(['overloaded; failed', 'overloaded; failed']);
    resolve();
    await Promise.all([...open, nextTurn()]);
    expect(await Promise.all([call(), call(), call(), call()])).toEqual([null, null, null, 'overloaded; failed']);
  });
});

it('a call counts toward `maxCalls` while its request body is still arriving', async () => {
  const { send } = scene({}, { maxCalls: 1 }, { log() {} });
  void send('echo/one', openBody().body, PLAIN);
  expect((await send('echo/one', '1', PLAIN)).headers.get('quorate-error')).toBe('overloaded; failed');
});
