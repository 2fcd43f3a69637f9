import { expect, it, onTestFinished, vi } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { tryOrUndefined } from '../../../../src/core/callback-results.ts';
import { checkGrpcOptions } from '../../../../src/traffic/rpc/grpc/client-options.ts';
import { Connections } from '../../../../src/traffic/rpc/grpc/connections.ts';
import { serveRawHttp2, serveRawTcp } from './client-scene.ts';

function setUp() {
  const clock = new VirtualClock();
  const report = vi.fn();
  const connections = new Connections({ settings: checkGrpcOptions({ servers: [] }), clock, report }, () => 0.5);
  onTestFinished(() => connections.close());
  return { clock, report, connections };
}

it('`retainOnly` stops only the calls that are waiting for removed servers', async () => {
  const addresses = await Promise.all([1, 2, 3].map(async () => (await serveRawTcp()).address));
  const { connections } = setUp();
  const stopped: number[] = [];
  for (let i = 0; i < 9; i++)
    connections.connectionTo(addresses[i % 3]!).add({ start: () => 1, stop: () => stopped.push(i) });
  connections.retainOnly([addresses[1]!]);
  expect(stopped).toEqual([0, 3, 6, 2, 5, 8]);
});

it('a gRPC client reports an unresponsive server once, at the seventh consecutive connect failure', async () => {
  const { address } = await serveRawTcp();
  const { clock, report, connections } = setUp();
  const reports = Array.from({ length: 8 }, () => {
    tryOrUndefined(() => connections.connectionTo(address));
    clock.advance(10_000);
    return report.mock.calls.length;
  });
  expect(reports).toEqual([0, 0, 0, 0, 0, 0, 1, 1]);
});

it('a gRPC client stops using a connection that exceeds the stream reset rate limit', async () => {
  const { address } = await serveRawHttp2(() => {});
  const { clock, connections } = setUp();
  const connection = connections.connectionTo(address);
  await new Promise<void>((resolve) => {
    const call = {
      start(): undefined {
        connection.remove(call);
        resolve();
      },
      stop() {},
    };
    connection.add(call);
  });
  connection.markAnswered();
  for (let i = 0; i < 900; i++) connection.countReset();
  clock.advance(35);
  connection.countReset();
  expect(connections.statusOf(address).state).toBe('ready');
  connection.countReset();
  expect(connections.statusOf(address).state).toBe('idle');
});

it('a gRPC client strips the brackets and port from an IPv6 authority for certificate checks', () => {
  expect(checkGrpcOptions({ servers: [], authority: '[::1]:443' }).authority).toEqual({
    text: '[::1]:443',
    host: '::1',
  });
});
