import { describe, expect, it, vi } from 'vitest';
import { answerMetadata, implement, jsonCodec, rpcServer } from 'quorate/rpc';
import { sleep } from '../../../src/core/waiting/index.ts';
import { Endpoint } from '../../../src/traffic/rpc/endpoint.ts';
import { parseCall } from '../../../src/traffic/rpc/wire.ts';
import { handlers, math, services } from './math-service.ts';
import { Scene } from './scene.ts';

function setUp(echo: typeof handlers.echo) {
  const { clock } = new Scene();
  const server = rpcServer({ services: [implement(math, { ...handlers, echo })], clock });
  const call = () =>
    server.answer('math/echo', 1, { from: 'ann', metadata: '', timeoutMs: 70, caller: new AbortController() });
  return { clock, server, call };
}

describe('a server', () => {
  it('discards a result that a handler returns after its deadline', async () => {
    const { clock, server, call } = setUp(
      (_, { signal }) => new Promise((resolve) => (signal.onabort = () => resolve('half'))),
    );
    const answer = call();
    clock.advance(70);
    await expect(answer).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(server.status().running).toBe(0);
  });

  it('lets a handler set response trailers even if the protocol does not support trailers', () => {
    const { call } = setUp((_, context) => (answerMetadata(context).trailers['cost'] = '3'));
    expect(call()).toBe('3');
  });

  it('uses the first of several codecs with the same content type', () => {
    const all = [...'abc'].map((path) => ({ ...jsonCodec().of('', '')!, path }));
    const server = rpcServer({ services, codecs: all.map((one) => ({ type: 'x/y', of: () => one })) });
    expect(server.route('math/echo').codecs.get('x/y')).toBe(all[0]);
  });

  it.each([-1, NaN])('refuses a call with the timeout %d', (ms) => {
    expect(() => parseCall(['math/echo', 1, ms], {} as never)).toThrow('not a call');
  });
});

describe('a server that closes', () => {
  it('aborts all remaining calls after timeoutMs', async () => {
    const signals: AbortSignal[] = [];
    const { clock, server, call } = setUp((_, { signal }) => new Promise(() => signals.push(signal)));
    for (let i = 0; i < 3; i++) call();
    void server.close({ timeoutMs: 30 });
    await clock.run(29);
    expect(signals.some(({ aborted }) => aborted)).toBe(false);
    await clock.run(1);
    expect(signals.map(({ reason }) => reason)).toMatchObject(Array(3).fill({ code: 'closed', outcome: 'unknown' }));
  });

  it('sends each client one shutdown notice, even if a new server takes over the transport', async () => {
    const scene = new Scene();
    const { clock } = scene;
    const own = scene.transport('a');
    const server = rpcServer({ services: [implement(math, { ...handlers, echo: () => sleep(clock, 50) })], clock });
    server.listen(own);
    const transport = scene.transport('client');
    const client = await scene.client(['a'], { transport });
    const serverLeaves = vi.fn();
    for (let i = 0; i < 3; i++) Endpoint.of(transport, clock).addClient({ serverLeaves });
    const call = client.service(math).echo(1);
    await clock.run(5);
    const closed = server.close();
    await clock.run(5);
    rpcServer({ services, clock }).listen(own);
    await scene.settled(Promise.all([call, closed]));
    expect(serverLeaves.mock.calls).toEqual([['a'], ['a'], ['a']]);
  });
});
