import { expect, it, onTestFinished, vi } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import type { PeerProblemReason } from 'quorate/core';
import { openTcpTransport } from 'quorate/transport/tcp';
import { keyOwnedBy, setUp } from './fleet-fixtures.ts';

it('the first delete of a new process reaches the members before it resolves', async () => {
  const listen = { host: '127.0.0.1', port: 0 };
  const transports = await Promise.all(
    ['a', 'b', 'job'].map((id) => openTcpTransport({ id, secret: null, cluster: 'shop', listen })),
  );
  onTestFinished(async () => void (await Promise.all(transports.map((transport) => transport.close()))));
  const members = { a: transports[0]!.status().address!, b: transports[1]!.status().address! };
  const errors: unknown[] = [];
  let price = 'old';
  const options = { members, ttlMs: 600_000, load: () => price, onError: (error: unknown) => errors.push(error) };
  await using a = new FleetCache({ ...options, transport: transports[0]! });
  await using b = new FleetCache({ ...options, transport: transports[1]! });
  await Promise.all([transports[0]!.connected('b'), transports[1]!.connected('a')]);
  const fetchAll = () => Promise.all([a.fetch('tea'), b.fetch('tea')]);
  await fetchAll();
  price = 'new';
  await using job = new FleetCache({ ...options, transport: transports[2]! });
  await job.delete('tea');
  expect([await fetchAll(), errors]).toEqual([['new', 'new'], []]);
});

it.each<[PeerProblemReason | undefined, number]>([
  [undefined, 2000],
  ['no-answer', 2000],
  ['not-listening', 100],
])('if a dial has the problem %s after 100 ms, the first delete takes %i ms, and the next none', async (reason, ms) => {
  const { network, clock, open } = setUp();
  const transport = network.transport('dialer');
  const problem = () => (reason !== undefined && clock.now() >= 100 ? { reason } : undefined);
  const status = () => ({ peers: [{ id: 'down', address: 'down:1', connected: false, problem: problem() }] });
  vi.spyOn(transport, 'status').mockImplementation(status as never);
  const cache = open('unused', { transport, members: ['down'] });
  const endOfDelete = () => cache.delete(keyOwnedBy('b')).then(() => clock.now());
  const ends = endOfDelete().then(async (first) => [first, await endOfDelete()]);
  await clock.run(3000);
  expect([await ends, cache.status().behind]).toEqual([[ms, ms], ['down']]);
});
