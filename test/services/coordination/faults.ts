import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it } from 'vitest';
import { Mutex, type CoordinationStore, type WatchEvent } from '../../../src/entries/coordination.js';
import type { Clock } from '../../../src/entries/core.js';
import { endsByItself } from '../../io/transport/ends-by-itself.js';
import { Relay } from '../../support/relay.js';
import { until } from '../../support/until.js';

/** How {@link testFaults} connects. */
export interface FaultSetup {
  /** The port of the server. */
  port(): number;
  /** Connects by a port of this machine, each time to the same data. */
  open(port: number, options?: { readonly callTimeoutMs?: number; readonly clock?: Clock }): Promise<CoordinationStore>;
  /** The same as a program, which may import `./src/...`: it ends with an open `store`. */
  program(port: number): string;
}

/** Tests what all stores on a server do when it is not there, or when what is there is something else. */
export function testFaults({ port, open, program }: FaultSetup): void {
  it.concurrent('does not know whether a write happened that had no answer, and connects anew', async () => {
    await using relay = await Relay.open(port());
    await using store = await open(relay.port, { callTimeoutMs: 1000 });
    await store.put('silence', '1');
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
    const event = ((await events.next()) as IteratorYieldResult<WatchEvent>).value; // a change, or all that is there
    expect(JSON.stringify(event, ['entries', 'entry', 'key'])).toContain('cut/other');
    session.requireValid();
    expect(await other.get('cut/mine')).not.toBeNull();
  });

  it.concurrent('gives a lock to the next when its owner is dead', async () => {
    await using store = await open(port());
    const dead = await open(port(), { clock: { now: () => 0, wall: () => 0, after: () => () => {} } });
    const first = await new Mutex(dead, 'faults', { ttlMs: 1000, unsafe: true }).lock();
    const next = await new Mutex(store, 'faults', { ttlMs: 60_000, unsafe: true }).lock(); // outlives a busy machine
    expect(next.token).toBeGreaterThan(first.token);
    await next.release();
    await dead.close();
  });

  it.concurrent('says when nothing is there, or something else', async () => {
    const server = createServer((socket) => socket.on('data', () => socket.end()).write('SSH-2.0-other\r\n'));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port: other } = server.address() as AddressInfo;
    await expect(open(other)).rejects.toMatchObject({ code: 'wrong-server' });
    await new Promise((resolve) => server.close(resolve));
    await expect(open(other)).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
  });

  // Alone: this process stands still meanwhile.
  it('does not keep a process alive once it is closed', async () => {
    await endsByItself(`
      ${program(port())}
      const events = store.watch('')[Symbol.asyncIterator]();
      await events.next();
      events.next().catch(() => {});
      await store.openSession();
      await store.close();
    `);
  });
}
