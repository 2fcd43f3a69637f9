import { afterEach, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import type { NodeId } from '../../../src/entries/core.ts';
import { defineState, map, openClient, openReplica, type Replica } from '../../../src/entries/state.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { openWebSocketTransport } from '../../../src/entries/transport/websocket.ts';
import {
  openWebSocketTransport as listen,
  type WebSocketTransport,
} from '../../../src/entries/transport/websocket/node.ts';

const state = defineState(
  { values: map<string, number>() },
  { put: ({ values }, key: string, value: number) => values.set(key, value) },
  { get: ({ values }, key: string) => values.get(key) },
);

/** A member, and the WebSocket transport that browsers connect to. */
interface Server {
  readonly replica: Replica<typeof state>;
  readonly transport: WebSocketTransport;
}

const servers = new Map<NodeId, Server>();

async function start(id: NodeId, network: MemoryNetwork): Promise<void> {
  const members = { a: null, b: null, c: null };
  const journal = new MemoryJournal();
  const quick = { electionTimeoutMs: 100, heartbeatIntervalMs: 20 };
  const replica = await openReplica({ transport: network.transport(id), journal, members, state, ...quick });
  const transport = await listen({ id, cluster: 'store', listen: { host: '127.0.0.1', port: 0 } });
  replica.serve(transport);
  servers.set(id, { replica, transport });
}

async function kill(id: NodeId): Promise<void> {
  const { replica, transport } = servers.get(id)!;
  servers.delete(id);
  await transport.close();
  await replica.close();
  await replica.transport.close();
}

afterEach(async () => {
  for (const id of servers.keys()) await kill(id);
});

it('a WebSocket client fails over to another member when the leader crashes', async () => {
  const network = new MemoryNetwork();
  await Promise.all(['a', 'b', 'c'].map((id) => start(id, network)));
  const addresses = Object.fromEntries([...servers].map(([id, { transport }]) => [id, transport.address!]));
  await using transport = await openWebSocketTransport({ id: 'page', cluster: 'store', addresses, WebSocket });
  await using client = openClient({ transport, members: Object.keys(addresses), state });
  await client.state.put('k', 1);
  const { leader } = client.status();
  await kill(leader);
  await client.state.put('l', 2);
  expect(await client.state.get('k')).toBe(1);
  expect(client.status().leader).not.toBe(leader);
});
