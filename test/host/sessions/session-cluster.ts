import { onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { openRequests, type ReplicatedLog, type RequestsOptions } from '../../../src/entries/host.ts';
import { LeaderRoute, serveClients, type SessionMachine } from '../../../src/entries/host/sessions.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';

export const PROTOCOLS = [
  ['Raft', RaftNode],
  ['Multi-Paxos', MultiPaxosNode],
  ['Zab', ZabNode],
] as const;

interface ClusterOptions {
  readonly machine: (id: string) => SessionMachine;
  readonly Node?: (typeof PROTOCOLS)[number][1];
  readonly ids?: readonly string[];
  /** Wraps the log that `serveClients` gets. */
  readonly wrap?: (log: ReplicatedLog) => ReplicatedLog;
  readonly forwardProposals?: true;
}

/** Starts members that serve clients on a virtual clock, and waits for a leader. */
export async function startCluster({ machine, Node = RaftNode, ids = ['a', 'b', 'c'], wrap, ...rest }: ClusterOptions) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 1, codec: messagePackCodec() });
  const members = Object.fromEntries(ids.map((id) => [id, null]));
  /** The errors that the servers' request handlers have reported. */
  const reported: unknown[] = [];
  let clients = 0;

  /** Advances the clock until the promise settles, for at most a minute. */
  async function settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    void Promise.allSettled([promise]).then(() => (isSettled = true));
    for (let ms = 0; !isSettled; ms += 10) {
      if (ms > 60_000) throw new Error('the call never ends');
      await clock.run(10);
    }
    return promise;
  }

  async function start(id: string, store = new MemoryStore()) {
    const [transport, stateMachine, journal] = [network.transport(id), machine(id), new MemoryJournal({ store })];
    const options = { transport, journal, stateMachine, members, clock, seed: 1, onError() {}, ...rest };
    const node = await (Node as typeof RaftNode).open(options);
    onTestFinished(() => node.close());
    serveClients(
      openRequests(transport.channel('clients'), { clock, onError: (error) => reported.push(error) }),
      wrap?.(node) ?? node,
    );
    return { id, node, transport, stateMachine, store, journal };
  }

  function connect(options: RequestsOptions = {}) {
    const transport = network.transport(`client-${++clients}`);
    const requests = openRequests(transport.channel('clients'), { clock, ...options });
    return { transport, requests, route: new LeaderRoute({ transport, requests, members: ids }) };
  }

  const servers = await Promise.all(ids.map((id) => start(id)));
  await settle(Promise.all(servers.map(({ node }) => node.ready())));
  return { clock, network, servers, settle, start, connect, reported };
}
