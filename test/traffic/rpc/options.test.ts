import { expect, it } from 'vitest';
import { defineService, implement, limited, method, rpcClient, rpcServer } from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler } from '../../../src/entries/rpc/http.ts';
import { handlers, math, services } from './math-service.ts';
import { Scene } from './scene.ts';

it.each<[string, () => unknown]>([
  ['stream is "all"', () => method({ stream: 'all' as never })],
  ['timeoutMs is 0', () => method({ timeoutMs: 0 })],
  ['name is "a/b"', () => defineService('a/b', {})],
  ['a name in methods is "a b"', () => defineService('a', { 'a b': method() })],
  ['a name in methods is "then"', () => defineService('a', { then: method() })],
  ['a name in methods is "toString"', () => defineService('a', { toString: method() } as never)],
  ['handlers.half is undefined', () => implement(math, { ...handlers, half: undefined as never })],
  ['services is "math/echo"', () => rpcServer({ services: [...services, ...services] })],
  ['policy is an object', () => limited({} as never)],
  ['prefix is "/api/"', () => httpHandler(rpcServer({ services }), { prefix: '/api/' })],
  ['type is "text/xml"', () => httpClient({ fetch, type: 'text/xml' as never })],
  ['budget is 3', () => rpcClient({ transport: new Scene().transport('a'), servers: [], budget: 3 as never })],
])('throws for an invalid option: %s', (message, make) => {
  expect(make).toThrow(message);
});
