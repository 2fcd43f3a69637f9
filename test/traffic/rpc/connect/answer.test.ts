import { expect, it } from 'vitest';
import { answerMetadata, defineService, implement, method, RequestError, rpcServer, sendHeaders } from 'quorate/rpc';
import { httpHandler } from 'quorate/rpc/http';
import { handlers, math } from '../math-service.ts';

function answer(echo: typeof handlers.echo, more = {}): Promise<Response> {
  const handle = httpHandler(rpcServer({ services: [implement(math, { ...handlers, echo })] }));
  const headers = { 'connect-protocol-version': '1', 'content-type': 'application/json', ...more };
  return handle(new Request('http://inner.example/math/echo', { method: 'POST', headers, body: '1' }));
}

it('a unary Connect response has a `trailer-` header with every value of each trailer', async () => {
  const { headers } = await answer((_, context) =>
    Object.assign(answerMetadata(context).trailers, { a: '1', 'b-bin': 'AQ==,Ag==,Aw==', c: '3' }),
  );
  expect(['a', 'b-bin', 'c'].map((name) => headers.get(`trailer-${name}`))).toEqual(['1', 'AQ==, Ag==, Aw==', '3']);
});

it("the handler's `host` metadata prefers the Host header to the URL's host", async () => {
  const response = await answer((_, { metadata }) => metadata['host'], { host: 'shop.example' });
  expect(await response.json()).toBe('shop.example');
});

it('a Connect call returns 500 when the handler itself encounters malformed data', async () => {
  const response = await answer(() => Promise.reject(new RequestError('malformed', 'a row', { outcome: 'unknown' })));
  expect(response.status).toBe(500);
});

it('sendHeaders() starts a streaming response before its first item', async () => {
  const news = defineService('news', { follow: method({ stream: 'both' }) });
  const service = implement(news, { follow: (items, context) => (sendHeaders(context), items) });
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/connect+json' },
    body: new ReadableStream(),
    duplex: 'half',
  } as const;
  const response = await httpHandler(rpcServer({ services: [service] }))(new Request('http://a/news/follow', init));
  expect(response.status).toBe(200);
  await response.body!.cancel();
});
