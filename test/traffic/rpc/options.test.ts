import { expect, it } from 'vitest';
import { defineService, implement, method, rpcServer } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { handlers, math, services } from './math-service.ts';

it.each<[string, () => unknown]>([
  ['timeoutMs is 0', () => method({ timeoutMs: 0 })],
  ['name is "a/b"', () => defineService('a/b', {})],
  ['a name in methods is "a b"', () => defineService('a', { 'a b': method() })],
  ['a name in methods is "then"', () => defineService('a', { then: method() })],
  ['a name in methods is "toString"', () => defineService('a', { toString: method() } as never)],
  ['handlers.half is undefined', () => implement(math, { ...handlers, half: undefined as never })],
  ['services is "math/echo"', () => rpcServer({ services: [...services, ...services] })],
  ['prefix is "/api/"', () => httpHandler(rpcServer({ services }), { prefix: '/api/' })],
  ['type is "text/xml"', () => httpClient({ fetch, type: 'text/xml' as never })],
])('throws for an invalid option: %s', (message, make) => {
  expect(make).toThrow(message);
});
