import { PassThrough } from 'node:stream';
import { expect, it, vi } from 'vitest';
import { ClosedError } from 'quorate/core';
import { rpcServer } from 'quorate/rpc';
import { VirtualClock } from 'quorate/testing';
import { GrpcServerCalls } from '../../../../src/traffic/rpc/grpc/calls.ts';
import { services } from '../math-service.ts';

it('closing a gRPC server ends open calls with UNAVAILABLE', () => {
  const clock = new VirtualClock();
  const server = rpcServer({ services, clock });
  const calls = new GrpcServerCalls(
    { maxCalls: 3, maxMessageBytes: 9, compresses: false, callMemory: server.memory },
    clock,
    () => {},
  );
  const respond = vi.fn();
  const streams = [1, 2, 3].map(() => Object.assign(new PassThrough(), { respond, close() {} }));
  const fields = { ':path': '/math/echo', 'content-type': 'application/grpc+json' };
  for (const stream of streams) calls.accept(stream as never, fields, 'ann', server);
  calls.close(new ClosedError('the server'));
  expect(respond.mock.calls.map(([head]) => head['grpc-status'])).toEqual(['14', '14', '14']);
  streams[1]!.emit('close');
  expect(calls.size).toBe(2);
});
