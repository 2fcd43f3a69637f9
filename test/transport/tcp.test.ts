import { createServer, Socket } from 'node:net';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import type { TcpTransportOptions } from '../../src/entries/transport/tcp.ts';
import { hasIpv6 } from './ipv6.ts';
import { helloFrame, StreamBench, tcp, untilRefused } from './stream-bench.ts';
import { streamSuite } from './stream-suite.ts';

streamSuite('tcp', tcp);

const bench = new StreamBench(tcp);

describe('TCP dialer', () => {
  afterEach(bench.reset);

  it('rejects a node that answers with an unexpected id', async () => {
    const impostor = createServer((socket) => {
      socket.on('error', () => {});
      socket.resume();
      socket.write(helloFrame({ id: 'impostor' }));
    });
    await new Promise<void>((resolve) => impostor.listen(0, '127.0.0.1', resolve));
    const port = (impostor.address() as AddressInfo).port;
    const a = await bench.node('a', { addresses: { b: `127.0.0.1:${port}` } });
    await untilRefused(a, 'unexpected-id');
    await a.close();
    await new Promise((resolve) => impostor.close(resolve));
  });
});

describe('TCP keepalive', () => {
  afterEach(bench.reset);

  it.each([
    [10_000, 10_000],
    [999, 1000],
    [1, 1000],
    [1500, 2000],
  ])('rounds a `keepAliveMs` of %i up to whole seconds: %i ms', async (keepAliveMs, wanted) => {
    const set = vi.spyOn(Socket.prototype, 'setKeepAlive');
    const a = await bench.node('a', { keepAliveMs } as never);
    await (await bench.client('b', [a], { keepAliveMs } as never)).connected('a');
    expect(set.mock.calls).toEqual([
      [true, wanted],
      [true, wanted],
    ]);
    set.mockRestore();
  });
});

describe('openTcpTransport', () => {
  afterEach(bench.reset);

  it('reports addresses that are in use, unavailable or malformed', async () => {
    const a = await bench.node('a');
    const port = Number(a.address!.split(':')[1]);
    await expect(bench.node('b', { listen: { host: '127.0.0.1', port } })).rejects.toMatchObject({
      code: 'address-in-use',
      message: expect.stringContaining(`127.0.0.1:${port} is in use; stop the program`),
    });
    await expect(bench.node('b', { listen: { host: '192.0.2.1', port: 0 } })).rejects.toMatchObject({
      code: 'address-unavailable',
    });
    for (const address of ['', 'host', 'host:0', 'host:65536', '::1:80', 'a b:1', '[::1]', 'host:1x', 'http://h:1']) {
      expect(() => a.setAddress('b', address), address).toThrow(expect.objectContaining({ code: 'invalid-option' }));
    }
    expect(() => a.setAddress('b', 7 as never)).toThrow('host:port');
    for (const zone of ['eth0', 'eth0.100', 'br-0a1b2c', 'wlan@2', '2']) {
      expect(() => a.setAddress('b', `[fe80::1%${zone}]:7000`), zone).not.toThrow();
    }
  });

  it('checks its options', async () => {
    const wrong: readonly [Partial<TcpTransportOptions>, string][] = [
      [{ id: '' }, 'id is ""'],
      [{ cluster: '' }, 'cluster is ""'],
      [{ listen: undefined as never }, 'listen is undefined'],
      [{ listen: { host: '', port: 1 } }, 'listen.host is ""'],
      [{ listen: { host: 'h', port: -1 } }, 'listen.port is -1'],
      [{ addresses: { b: 'nowhere' } }, 'addresses.b is "nowhere"'],
      [{ addresses: new Map([['b', 'h:1']]) as never }, 'addresses is a value of type Map; it must be a record'],
      [{ silenceTimeoutMs: 999 }, 'silenceTimeoutMs is 999'],
      [
        { silenceTimeoutMs: Infinity },
        'silenceTimeoutMs is Infinity; it must be a whole number from 1000 to 2147483647',
      ],
      [{ maxFrameBytes: 1 }, 'maxFrameBytes is 1'],
      [{ maxQueuedBytes: 1000 }, 'maxQueuedBytes is 1000'],
      [{ maxConnections: 0 }, 'maxConnections is 0'],
      [{ reconnectMinMs: 0 }, 'reconnectMinMs is 0'],
      [{ reconnectMinMs: 10, reconnectMaxMs: 5 }, 'reconnectMaxMs is 5'],
      [{ handshakeTimeoutMs: 2 ** 31 }, 'handshakeTimeoutMs is 2147483648'],
    ];
    for (const [options, message] of wrong) await expect(bench.node('a', options)).rejects.toThrow(message);
  });

  it.runIf(hasIpv6)('works over IPv6', async () => {
    const a = await bench.node('a', { listen: { host: '::1', port: 0 } });
    expect(a.address).toMatch(/^\[::1\]:\d+$/);
    const b = await bench.node('b', { listen: null, addresses: { a: a.address!, b: '127.0.0.1:1' } });
    await b.connected('a');
    expect(b.status().peers).toHaveLength(1);
  });
});
