import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { Histogram } from '../../../src/entries/core.ts';
import {
  callSpans,
  collector,
  counter,
  exportMetrics,
  gauge,
  histogram,
  Metrics,
} from '../../../src/entries/metrics.ts';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../../src/entries/rpc.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { FakeOpenTelemetry } from './fake-opentelemetry.ts';

let telemetry: FakeOpenTelemetry;
const warnings: string[] = [];
const log = (_level: string, message: string): void => void warnings.push(message);

beforeEach(() => {
  telemetry = new FakeOpenTelemetry();
  telemetry.register();
  warnings.length = 0;
});

afterEach(() => telemetry.register(null));

it('exportMetrics reads the current values when OpenTelemetry collects', () => {
  const metrics = new Metrics();
  const times = new Histogram([1]);
  metrics.add(
    collector(
      () => times.status(),
      [counter('x_total', 'X.', ({ count }) => count), histogram('x_seconds', 'X.', (status) => status)],
    ),
    { part: 'a' },
  );
  exportMetrics(metrics, telemetry.api, { log });
  times.add(0.5);
  times.add(2);
  telemetry.collect();
  const part = 'a';
  expect(telemetry.recorded.slice(0, 5)).toEqual([
    ['x_total', 2, { part }],
    ['x_seconds_bucket', 1, { part, le: '1.0' }],
    ['x_seconds_bucket', 2, { part, le: '+Inf' }],
    ['x_seconds_sum', 2.5, { part }],
    ['x_seconds_count', 2, { part }],
  ]);
  expect(warnings).toEqual([]);
});

it('callSpans makes the server span a child of the client span, and records both durations', async () => {
  const stock = defineService('stock', { reserve: method({ input: type<number>(), output: type<number>() }) });
  const network = new MemoryNetwork();
  const reserve = (count: number): number => {
    if (count < 0) throw new TypeError('secret');
    return count;
  };
  const server = rpcServer({
    services: [implement(stock, { reserve })],
    middleware: [callSpans(telemetry.api, { side: 'server', log })],
  });
  server.listen(network.transport('server'));
  const client = rpcClient({
    transport: network.transport('client'),
    servers: ['server'],
    middleware: [callSpans(telemetry.api, { side: 'client', log })],
  });
  const calls = client.service(stock);
  expect(await calls.reserve(1)).toBe(1);
  const about = { 'rpc.system.name': 'quorate', 'rpc.method': 'stock/reserve' };
  const attributes = { ...about, 'rpc.status_code': 'ok' };
  expect(telemetry.spans).toEqual([
    { name: 'stock/reserve', attributes, parent: 'stock/reserve' },
    { name: 'stock/reserve', attributes },
  ]);
  expect(telemetry.recorded.map(([name]) => name)).toEqual(['rpc.server.call.duration', 'rpc.client.call.duration']);
  await expect(calls.reserve(-1)).rejects.toMatchObject({ code: 'internal' });
  expect(telemetry.spans[3]!.attributes).toMatchObject({ 'rpc.status_code': 'internal', 'error.type': 'internal' });
  await client.close();
  await server.close();
});

describe('OpenTelemetry setup warnings', () => {
  it('warns when no SDK is registered', () => {
    telemetry.register(null);
    exportMetrics(new Metrics(), telemetry.api, { log });
    callSpans(telemetry.api, { side: 'client', log });
    expect(warnings).toEqual([
      expect.stringContaining('records no metrics: no SDK'),
      expect.stringContaining('records no trace: no SDK'),
    ]);
  });

  it('warns when the SDK uses a different copy of `@opentelemetry/api`', () => {
    telemetry.register({});
    callSpans(telemetry.api, { side: 'client', log });
    expect(warnings).toEqual([expect.stringContaining('another copy of @opentelemetry/api, 1.4.0')]);
  });
});

it('exportMetrics creates each instrument once, with its kind and unit', () => {
  const meter = { createObservableGauge: vi.fn(), createObservableCounter: vi.fn(), addBatchObservableCallback() {} };
  const metrics = new Metrics();
  const counters = ['x_bytes_total', 'x_seconds_total'].map((name) => counter(name, 'X.', () => 1));
  for (const part of 'abc')
    metrics.add(
      collector(() => 0, counters),
      { part },
    );
  exportMetrics(metrics, { ...telemetry.api, metrics: { ...telemetry.api.metrics, getMeter: () => meter } });
  expect(meter.createObservableCounter.mock.calls).toMatchObject([
    ['x_bytes_total', { unit: 'By' }],
    ['x_seconds_total', { unit: 's' }],
    ['quorate_metrics_errors_total', { unit: '1' }],
  ]);
});

it('callSpans records the duration and the error of a failed call', async () => {
  const clock = new VirtualClock();
  const error = new Error('sold out');
  clock.advance(17);
  const call = callSpans(telemetry.api, { side: 'client', clock })(() => {
    clock.advance(1250);
    throw error;
  });
  await expect(call('', { service: 'stock', method: 'reserve', metadata: {} })).rejects.toBe(error);
  expect(telemetry.recorded).toMatchObject([['rpc.client.call.duration', 1.25, { 'error.type': 'internal' }]]);
  expect(telemetry.errors).toEqual(['sold out', error]);
});

it('exportMetrics exports every series once, including metrics added later', () => {
  const metrics = new Metrics();
  const add = (name: string) =>
    metrics.add(collector(() => [2, 3, 5], [counter(name, 'X.', ['n'], (all) => all.map((n) => [`${n}`, n]))]));
  add('x_total');
  exportMetrics(metrics, telemetry.api);
  add('y_total');
  add('z_total');
  telemetry.collect();
  const series = ['x_total', 'y_total', 'z_total'].flatMap((name) => [2, 3, 5].map((n) => [name, n, { n: `${n}` }]));
  expect(telemetry.recorded.slice(0, -2)).toEqual(series);
});

it('exportMetrics reports 0 for a gauge that has vanished, since the SDK would repeat its last value', () => {
  const metrics = new Metrics();
  const remove = metrics.add(
    collector(() => 1, [gauge('x_primary', 'X.', (value) => value)]),
    { node: 'a' },
  );
  exportMetrics(metrics, telemetry.api, { log });
  telemetry.collect();
  remove();
  telemetry.collect();
  expect(telemetry.recorded.filter(([name]) => name === 'x_primary').map(([, value]) => value)).toEqual([1, 0]);
});
