import { expect, it } from 'vitest';
import { defineService, method, type } from '../../../src/entries/rpc.ts';
import { httpClient } from '../../../src/entries/rpc/http.ts';

const stock = defineService('stock', { reserve: method({ input: type<string>() }) });

it.each([
  ['ECONNREFUSED', 'connect', 'failed'],
  ['ENOTFOUND', 'getaddrinfo', 'failed'],
  ['ECONNRESET', 'read', 'unknown'],
  ['EHOSTUNREACH', 'read', 'unknown'],
])('a fetch that fails with %s in the system call `%s` has the outcome `%s`', async (code, syscall, outcome) => {
  const cause = Object.assign(new Error(code), { code, syscall });
  const client = httpClient({ fetch: () => Promise.reject(new TypeError('fetch failed', { cause })) });
  await expect(client.service(stock).reserve('a')).rejects.toMatchObject({ code: 'connection-lost', outcome });
});

it.each(['failed', 'unknown'])('a body that says `failed` has the outcome of its header, `%s`', async (outcome) => {
  const body = { code: 'sold-out', message: 'none is left', outcome: 'failed' };
  const headers = { 'quorate-error': `sold-out; ${outcome}` };
  const client = httpClient({ fetch: async () => Response.json(body, { status: 422, headers }) });
  await expect(client.service(stock).reserve('a')).rejects.toMatchObject({ code: 'sold-out', outcome });
});
