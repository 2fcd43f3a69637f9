import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { PATIENT_TIMEOUT_MS } from '../../src/transport/stream/options.ts';
import { openClusterClientTransport } from '../../src/transport/tcp.ts';
import { LOOPBACK } from './stream-bench.ts';

it.each([
  ['warns of a member that never connects if no other member is connected', false],
  ['does not warn of a member that never connects if another member is connected', true],
])("a cluster's client %s", async (_name, hasOtherMember) => {
  await using broken = createServer((socket) => socket.destroy()).listen(LOOPBACK);
  await once(broken, 'listening');
  await using b = await openTcpTransport({ id: 'b', cluster: 'test', listen: LOOPBACK });
  const warnings: string[] = [];
  await using client = openClusterClientTransport({
    cluster: 'test',
    listen: null,
    addresses: { a: `127.0.0.1:${(broken.address() as AddressInfo).port}`, ...(hasOtherMember && { b: b.address! }) },
    reconnectMinMs: 1,
    reconnectMaxMs: 1,
    log: (level, message) => void (level === 'warn' && warnings.push(message)),
  });
  if (hasOtherMember) await client.connected('b');

  const now = performance.now.bind(performance);
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now() + PATIENT_TIMEOUT_MS);
  onTestFinished(() => clock.mockRestore());
  for (let attempt = 0; attempt < 3; attempt++) await once(broken, 'connection');
  expect(warnings).toEqual(hasOtherMember ? [] : [expect.stringContaining('cannot connect to a and keeps trying')]);
});
