import { expect, it } from 'vitest';
import { jsonCodec } from 'quorate/rpc';
import { httpClient, type HttpClientOptions } from 'quorate/rpc/http';
import { VirtualClock } from 'quorate/testing';
import { math } from './guards-fixtures.js';

/** A client whose requests are all refused with this status and code. */
function refused(status: number, code: string, options: Partial<HttpClientOptions> = {}) {
  const headers: Headers[] = [];
  const fetch: HttpClientOptions['fetch'] = async (_, init) => {
    headers.push(new Headers(init?.headers));
    return Response.json({ code, message: 'no', outcome: 'failed' }, { status });
  };
  return {
    client: httpClient({ fetch, clock: new VirtualClock(), ...options }),
    sent: (name: string) => headers.map((one) => one.get(name)),
  };
}

it('tries the codec of the service, then those of the client, then JSON', async () => {
  const named = (type: string) => ({ ...jsonCodec(), type });
  const { client, sent } = refused(415, 'unsupported-type', { codecs: ['x/a', 'x/b'].map(named) });
  await expect(client.service({ ...math, codec: named('x/own') }).echo(1)).rejects.toThrow('no');
  expect(sent('content-type')).toEqual(['x/own', 'x/a', 'x/b', 'application/json']);
});

it('sends the time limit of the client, rounded up', async () => {
  const { client, sent } = refused(422, 'sold-out', { timeoutMs: 70.2 });
  await expect(client.service(math).echo(1)).rejects.toThrow('no');
  expect(sent('timeout-ms')).toEqual(['71']);
});

it.each([
  [422, 'sold-out', 'failed'],
  [502, 'dependency-failed', 'unknown'],
])('takes status %i with %s in the body alone as %s', async (status, code, outcome) => {
  await expect(refused(status, code).client.service(math).echo(1)).rejects.toMatchObject({ outcome });
});
