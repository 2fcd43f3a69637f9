import { expect, it } from 'vitest';
import { counter } from 'quorate/merge';
import { openMergeReplica } from 'quorate/merge/replica';
import { openTcpTransport } from 'quorate/transport/tcp';
import { freePorts } from '../process/free-ports.ts';

it('MergeReplica without journals loses no update during rolling deploys over TCP', async () => {
  const ports = await freePorts(9);
  const membersFrom = (first: number) =>
    Object.fromEntries(ports.slice(first, first + 3).map((port) => [`web-${port}`, `127.0.0.1:${port}`]));
  async function start(port: number, members: Record<string, string>) {
    const transport = await openTcpTransport({
      id: `web-${port}`,
      cluster: 'shop',
      listen: { host: '127.0.0.1', port },
    });
    const replica = await openMergeReplica({ transport, members, shape: { sales: counter() } });
    await replica.ready();
    return { replica, stop: () => replica.close().then(() => transport.close()) };
  }
  const running = await Promise.all(ports.slice(0, 3).map((port) => start(port, membersFrom(0))));
  for (let step = 1; step <= 6; step++) {
    for (const { replica } of running) replica.setMembers(membersFrom(step));
    const draining = running.shift()!;
    draining.replica.data.sales.add(1);
    await draining.stop();
    await expect.poll(() => running.map(({ replica }) => replica.data.sales.value)).toEqual([step, step]);
    running.push(await start(ports[step + 2]!, membersFrom(step)));
    expect(running[2]!.replica.data.sales.value).toBe(step);
  }
  for (const { stop } of running) await stop();
});
