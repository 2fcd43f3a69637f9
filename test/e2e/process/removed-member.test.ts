import { expect, it, onTestFinished, vi } from 'vitest';
import type { ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { openTcpTransport, type TcpTransport } from '../../../src/entries/transport/tcp.ts';
import { Notebook } from '../../support/log-cluster.ts';

/** A generous timeout for every wait in this file. */
const WAIT_OPTIONS = { timeout: 60_000, interval: 5 };

/** Opens one consensus group, with a node on each transport. */
function openAll(open: (options: object) => Promise<ReplicatedLog>, transports: readonly TcpTransport[]) {
  const members = Object.fromEntries(transports.map(({ id, address }) => [id, address!]));
  return Promise.all(
    transports.map(async (transport) => {
      const parts = { transport, journal: new MemoryJournal(), stateMachine: new Notebook() };
      const node = await open({ ...parts, members, electionTimeoutMs: 300 });
      onTestFinished(() => node.close());
      return node;
    }),
  );
}

/** Removes a member, and waits until the other members have applied the change. */
async function remove(nodes: readonly ReplicatedLog[], member: string): Promise<void> {
  await vi.waitFor(async () => {
    const leader = nodes.find((node) => node.status().leader === node.status().id);
    await leader!.changeMembers({ type: 'remove', member });
  }, WAIT_OPTIONS);
  const others = nodes.filter((node) => node.status().id !== member);
  await vi.waitFor(() => expect(others.map((node) => node.status().members.length)).toEqual([2, 2]), WAIT_OPTIONS);
}

it('the transport keeps dialing a member until every group has removed that member', async () => {
  const open = (id: string): Promise<TcpTransport> =>
    openTcpTransport({ id, cluster: 'test', listen: { host: '127.0.0.1', port: 0 } });
  const transports = await Promise.all(['a', 'b', 'c'].map(open));
  onTestFinished(async () => {
    for (const transport of transports) await transport.close();
  });
  const [a, b, c] = transports as [TcpTransport, TcpTransport, TcpTransport];
  const raft = await openAll((options) => RaftNode.open(options as never), transports);
  const paxos = await openAll((options) => MultiPaxosNode.open(options as never), transports);
  /** The addresses that `a` and `b` dial for `c`. */
  const dialed = () => [a, b].map((transport) => transport.status().peers.find(({ id }) => id === 'c')?.address);

  await remove(raft, 'c');
  expect(dialed()).toEqual([c.address, c.address]);
  await remove(paxos, 'c');
  await vi.waitFor(() => expect(dialed()).toEqual([null, null]), WAIT_OPTIONS);
  expect(a.status().peers.find(({ id }) => id === 'c')).toMatchObject({ connected: true });
  // `c` may still need to contact them.
  expect(c.status().peers).toMatchObject([{ address: a.address }, { address: b.address }]);
  await c.close();
  await vi.waitFor(() => expect(dialed()).toEqual([undefined, undefined]), WAIT_OPTIONS);
});
