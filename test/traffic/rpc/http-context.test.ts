import { expect, it, vi } from 'vitest';
import { z } from 'zod';
import { resetWarnings } from '../../../src/base/core/report.ts';
import { answerMetadata, defineService, implement, method, rpcServer, setCookie } from '../../../src/entries/rpc.ts';
import type { CallContext } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { scene } from './connect/scene.ts';

const call = () => new Request('http://api/echo/one', { method: 'POST' });

it("gives the handler the second argument as the framework's request, or else the `Request`", async () => {
  const seen: unknown[] = [];
  const { handler } = scene({ one: (_, { request }) => seen.push(request) });
  const [request, framework] = [call(), { user: 'ann' }];
  await handler(call(), framework);
  await handler(request);
  expect(seen[0]).toBe(framework);
  expect(seen[1]).toBe(request);
});

it.each(['one', 'down'])('by default, plain HTTP sends the cookies of `%s`, but no other header', async (name) => {
  resetWarnings();
  const log = vi.fn();
  const one = (_: unknown, context: CallContext) => {
    answerMetadata(context).headers['served-by'] = 'a';
    setCookie(context, 'a=1');
  };
  function* down(_: unknown, context: CallContext) {
    yield one(_, context);
    answerMetadata(context).headers['late'] = 'b';
  }
  const { handler } = scene({ one, down }, {}, { log });
  const response = await handler(new Request(`http://api/echo/${name}`, { method: 'POST' }));
  await response.text();
  expect([response.status, response.headers.get('served-by')]).toEqual([200, null]);
  expect(response.headers.getSetCookie()).toEqual(['a=1']);
  expect(log).not.toHaveBeenCalled();
});

it('sends an output over plain HTTP even if a header is invalid', async () => {
  const one = (_: unknown, context: CallContext) => (answerMetadata(context).headers['Bad'] = 'ok');
  const { handler } = scene({ one }, { answerHeaders: true }, { log() {} });
  expect(await (await handler(call())).json()).toBe('ok');
});

it('transforms an output once behind a gateway that forwards only the content type', async () => {
  const output = z.number().transform((cents) => cents / 100);
  const shop = defineService('shop', { price: method({ output }) });
  const handler = httpHandler(rpcServer({ services: [implement(shop, { price: () => 1999 })] }));
  const client = httpClient({
    fetch(path, init) {
      const headers = { 'content-type': new Headers(init!.headers).get('content-type')! };
      return handler(new Request(`http://api${path as string}`, { ...init, headers }));
    },
  });
  expect(await client.service(shop).price()).toBe(19.99);
});
