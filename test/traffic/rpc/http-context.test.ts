import { expect, it } from 'vitest';
import { z } from 'zod';
import { answerMetadata, defineService, implement, method, rpcServer } from '../../../src/entries/rpc.js';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.js';
import { scene } from './connect/scene.js';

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

it('sends an output over plain HTTP even if a header is invalid', async () => {
  const { handler } = scene({ one: (_, context) => (answerMetadata(context).headers['Bad'] = 'ok') }, {}, { log() {} });
  expect(await (await handler(call())).json()).toBe('ok');
});

it('transforms an output once behind a gateway that forwards only the content type', async () => {
  const output = z.number().transform((cents) => cents / 100);
  const shop = defineService('shop', { price: method({ output }) }, { parseOutput: 'server' });
  const handler = httpHandler(rpcServer({ services: [implement(shop, { price: () => 1999 })] }));
  const client = httpClient({
    fetch(path, init) {
      const headers = { 'content-type': new Headers(init!.headers).get('content-type')! };
      return handler(new Request(`http://api${path as string}`, { ...init, headers }));
    },
  });
  expect(await client.service(shop).price()).toBe(19.99);
});
