import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { Mutex, type CoordinationStore, type WatchEvent } from '../../../src/entries/coordination.ts';
import type { Clock } from '../../../src/entries/core.ts';
import { Relay } from '../../support/relay.ts';
import { until } from '../../support/until.ts';
import { expectExit } from '../../transport/expect-exit.ts';

/** How {@link testFaults} connects. */
export interface FaultSetup {
  /** The port of the server. */
  port(): number;
  /** Connects through a local port. All connections share the same data. */
  open(port: number, options?: { readonly callTimeoutMs?: number; readonly clock?: Clock }): Promise<CoordinationStore>;
  /** Returns source code that connects and defines an open `store`. It may import from `./src/...`. */
  program(port: number): string;
}

/** Defines the fault tests shared by all server-backed stores: timeouts, dropped connections and wrong servers. */
export function testFaults({ port, open, program }: FaultSetup): void {
  it.concurrent('reports an unknown outcome for a write that times out, and reconnects', async () => {
    await using relay = await Relay.open(port());
    // On a busy machine, even the setup can exceed this timeout.
    let opened!: CoordinationStore;
    await until(async () => Boolean((opened = await open(relay.port, { callTimeoutMs: 1000 }))));
    await using store = opened;
    await until(async () => (await store.put('silence', '1')) > 0n);
    relay.freeze();
    await expect(store.put('silence', '2')).rejects.toMatchObject({ code: 'timeout', outcome: 'unknown' });
    await until(async () => (await store.get('silence')) !== null);
  });

  it.concurrent('keeps sessions and watches when connections are cut, and misses no change', async () => {
    await using relay = await Relay.open(port());
    await using store = await open(relay.port);
    await using other = await open(port());
    const session = await store.openSession({ ttlMs: 5000 });
    await store.put('cut/mine', '', { session });
    const events = store.watch('cut/')[Symbol.asyncIterator]();
    await events.next();
    relay.cut();
    await other.put('cut/other', '');
    const event = ((await events.next()) as IteratorYieldResult<WatchEvent>).value; // either a change or a full resync
    expect(JSON.stringify(event, ['entries', 'entry', 'key'])).toContain('cut/other');
    session.requireValid();
    expect(await other.get('cut/mine')).not.toBeNull();
  });

  it.concurrent('grants a lock to the next waiter when its owner dies', async () => {
    await using store = await open(port());
    const dead = await open(port(), { clock: { now: () => 0, wall: () => 0, after: () => () => {} } });
    const first = await new Mutex(dead, 'faults', { ttlMs: 1000, unsafe: true }).lock();
    // A long TTL, in case the machine is busy.
    const next = await new Mutex(store, 'faults', { ttlMs: 60_000, unsafe: true }).lock();
    expect(next.token).toBeGreaterThan(first.token);
    await next.release();
    await dead.close();
  });

  it.concurrent('fails with `wrong-server` for another protocol, and `unavailable` for a closed port', async () => {
    const server = createServer((socket) => socket.on('data', () => socket.end()).write('SSH-2.0-other\r\n'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port: other } = server.address() as AddressInfo;
    await expect(open(other)).rejects.toMatchObject({ code: 'wrong-server' });
    await new Promise((resolve) => server.close(resolve));
    await expect(open(other)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
  });

  // Not concurrent, because this test blocks the test process.
  it('does not keep a process alive once it is closed', async () => {
    await expectExit(`
      ${program(port())}
      const events = store.watch('')[Symbol.asyncIterator]();
      await events.next();
      events.next().catch(() => {});
      await store.openSession();
      await store.close();
    `);
  });
}
