import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { balancedFetch } from 'quorate/http';
import { serveListener } from './serve-listener.ts';

it.each([{ expect: '100-continue' }, { 'transfer-encoding': 'chunked' }, { 'content-length': '99' }])(
  'a header that fetch refuses throws a TypeError and is not counted as a server failure: %j',
  async (headers) => {
    await using api = balancedFetch({ servers: [await serveListener(() => {})] });
    await expect(api.fetch('/', { method: 'PUT', body: 'x', headers })).rejects.toThrow(TypeError);
    expect(api.status()).toMatchObject([{ requests: 1, failures: 0, inFlight: 0 }]);
  },
);

it.each([
  ['Node.js', (upload: Readable) => upload],
  ['web', (upload: Readable) => Readable.toWeb(upload)],
])('a failed %s upload stream counts as a server failure only if the server aborted it', async (_, asBody) => {
  let upload!: Readable;
  const server = await serveListener(({ url, socket }) => {
    if (url === '/server') socket.destroy();
    else upload.destroy(Object.assign(new Error('aborted'), { code: 'ECONNRESET' }));
  });
  await using api = balancedFetch({ servers: [server] });
  for (const [path, failures] of [
    ['/caller', 0],
    ['/server', 1],
  ] as const) {
    upload = new Readable({ read() {} });
    upload.push('first');
    const init = { method: 'POST', body: asBody(upload), duplex: 'half' } as RequestInit;
    await expect(api.fetch(path, init)).rejects.toMatchObject({ code: 'no-answer', outcome: 'unknown' });
    expect(api.status()).toMatchObject([{ failures }]);
  }
});
