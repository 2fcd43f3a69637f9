import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished, vi } from 'vitest';
import { balancedFetch } from 'quorate/http';
import { SmallServer } from '../health/node/small-server.ts';
import { fakeFetch, refused } from './fake-fetch.ts';

const POST = {
  method: 'POST',
  body: 'order',
  headers: { authorization: 'a', cookie: 'c', 'content-type': 'text/csv', 'x-own': 'o' },
};

const wrapped: typeof fetch = (input, init) => fetch(input, init);

/** Answers `/order` with a status and a location, and other paths with the request that it got. */
const redirecting = (status: number, location?: string) =>
  SmallServer.http((request, response) => {
    const { method, url, headers } = request;
    if (url === '/order') response.writeHead(status, location === undefined ? {} : { location }).end('null');
    else void text(request).then((body) => response.end(JSON.stringify({ method, url, headers, body })));
  });

async function summarize(answer: Promise<Response>): Promise<unknown> {
  const response = await answer;
  return [response.status, response.url, response.redirected, response.clone().redirected, await response.json()];
}

it.each([{}, { fetch }, { fetch: wrapped }])(
  'a POST is not retried when its server stops after a redirect: %o',
  async (options) => {
    const server = createServer((_, response) => {
      server.close();
      response.writeHead(303, { location: '/thanks', connection: 'close' }).end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await using api = balancedFetch({ servers: [`127.0.0.1:${(server.address() as AddressInfo).port}`], ...options });
    await expect(api.fetch('/order', POST)).rejects.toMatchObject({ code: 'no-answer', outcome: 'unknown' });
    expect(api.status()[0]!.requests).toBe(1);
  },
);

it.each([{}, { fetch: wrapped }])(
  'a POST is not retried when the target of its redirect is draining: %o',
  async (options) => {
    let orders = 0;
    const start = () =>
      SmallServer.http(({ method }, response) => {
        if (method === 'POST') response.writeHead(303, { location: `/thanks/${++orders}` }).end();
        else response.writeHead(503, { 'quorate-error': 'draining; failed' }).end();
      });
    await using api = balancedFetch({ servers: [(await start()).node, (await start()).node], ...options });
    const response = await api.fetch('/order', POST);
    expect([response.status, await response.text(), orders]).toEqual([503, '', 1]);
  },
);

it.each(['PUT', 'DELETE'])('a %s has an unknown outcome when its server stops after a redirect', async (method) => {
  const server = createServer((_, response) => {
    server.close();
    response.writeHead(303, { location: '/thanks', connection: 'close' }).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await using api = balancedFetch({ servers: [`127.0.0.1:${(server.address() as AddressInfo).port}`], maxAttempts: 1 });
  await expect(api.fetch('/order', { method })).rejects.toMatchObject({ outcome: 'unknown' });
});

it('a POST redirected with 307 is retried on another server when the target is draining', async () => {
  const target = await SmallServer.http((_, response) =>
    response.writeHead(503, { 'quorate-error': 'draining; failed' }).end(),
  );
  const start = () => redirecting(307, `http://${target.node}/`);
  await using api = balancedFetch({ servers: [(await start()).node, (await start()).node] });
  await (await api.fetch('/order', POST)).text();
  expect(api.status()).toMatchObject([{ requests: 1 }, { requests: 1 }]);
});

it.each([201, 301, 302, 303, 307, 308])(
  'balancedFetch handles a %d with a Location header exactly as `fetch` does',
  async (status) => {
    const other = await redirecting(200);
    for (const location of ['next?a=1', '/caf\xc3\xa9', `http://${other.node}/next`, undefined]) {
      const origin = `http://${(await redirecting(status, location)).node}`;
      await using api = balancedFetch({ servers: [origin], origin });
      const url = `${origin}/order`;
      const calls: Parameters<typeof fetch>[] = [
        [url, POST],
        [url, { ...POST, method: 'PATCH' }],
        [url, { ...POST, redirect: 'manual' }],
        [new Request(url, { ...POST, body: null })],
      ];
      for (const call of calls) expect(await summarize(api.fetch(...call))).toEqual(await summarize(fetch(...call)));
    }
  },
);

it.each(['data:,text', 'http://[', '/order'])('a redirect to %s fails with an unknown outcome', async (location) => {
  await using api = balancedFetch({ servers: [(await redirecting(307, location)).node] });
  await expect(api.fetch('/order', POST)).rejects.toMatchObject({ code: 'no-answer', outcome: 'unknown' });
});

it('in a browser, balancedFetch lets the native `fetch` follow redirects', async () => {
  const send = vi.fn<typeof fetch>(async () => new Response(null));
  vi.stubGlobal('origin', 'http://page.test').stubGlobal('fetch', send);
  onTestFinished(() => void vi.unstubAllGlobals());
  await using api = balancedFetch({ servers: ['a.test'] });
  await api.fetch('/order', POST);
  expect(send.mock.calls[0]![1]).not.toHaveProperty('redirect');
});

it('in a browser, a refused POST has an unknown outcome, since it may have been redirected', async () => {
  vi.stubGlobal('origin', 'http://page.test');
  onTestFinished(() => void vi.unstubAllGlobals());
  await using api = balancedFetch({ servers: ['a', 'b'], fetch: fakeFetch(() => refused).fetch });
  await expect(api.fetch('/order', POST)).rejects.toMatchObject({ outcome: 'unknown' });
});

it('a custom `fetch` follows a redirect within the origin, but never gets another origin', async () => {
  const other = await redirecting(200);
  const paths: string[] = [];
  const logging: typeof fetch = (input, init) => (paths.push(new URL(input as string).pathname), fetch(input, init));
  for (const location of ['/same', `http://${other.node}/other`]) {
    await using api = balancedFetch({ servers: [(await redirecting(303, location)).node], fetch: logging });
    await (await api.fetch('/order', POST)).text();
  }
  expect(paths).toEqual(['/order', '/same', '/order']);
});

it('a redirect is followed if the custom `fetch` gives a Node.js stream as its body', async () => {
  const body = Readable.from([]);
  const redirect = { status: 303, headers: new Headers({ location: '/next' }), body } as unknown as Response;
  const fetch = async (url: unknown) => (String(url).endsWith('/order') ? redirect : new Response('done'));
  await using api = balancedFetch({ servers: ['a.test'], fetch });
  expect([await (await api.fetch('/order', POST)).text(), body.destroyed]).toEqual(['done', true]);
});

it('a streamed body follows a 303, but no other redirect', async () => {
  const upload = async (status: number) => {
    await using api = balancedFetch({ servers: [(await redirecting(status, '/next')).node] });
    const init = { method: 'POST', body: new Blob(['order']).stream(), duplex: 'half' } as const;
    return await (await api.fetch('/order', init)).json();
  };
  expect(await upload(303)).toMatchObject({ method: 'GET', url: '/next' });
  await expect(upload(307)).rejects.toMatchObject({ outcome: 'unknown' });
});

it('a body from a generator is not sent again, empty, after a 307', async () => {
  async function* chunks() {
    yield Buffer.from('order');
  }
  await using api = balancedFetch({ servers: [(await redirecting(307, '/next')).node] });
  const init = { method: 'POST', body: chunks() as never, duplex: 'half' } as const;
  await expect(api.fetch('/order', init)).rejects.toMatchObject({ outcome: 'unknown' });
});
