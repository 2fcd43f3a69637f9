import { once } from 'node:events';
import { createServer } from 'node:http';
import { openApp } from '../../../src/entries/app.ts';
import { openStoreReplica } from '../../../src/entries/coordination/embedded.ts';
import { openEtcdServer } from '../../../src/entries/coordination/etcd-server.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { GracefulServer } from '../../../src/entries/http/node.ts';
import { openInspection } from '../../../src/entries/inspect/node.ts';
import { openJobs } from '../../../src/entries/jobs/node.ts';
import { openMembership } from '../../../src/entries/membership/node.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { rpcServer } from '../../../src/entries/rpc.ts';
import { openGrpcServer } from '../../../src/entries/rpc/grpc.ts';
import { defineState } from '../../../src/entries/state.ts';
import { openMember, openMemberOn, sqliteStateMachine } from '../../../src/entries/state/node.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { openStreams } from '../../../src/entries/stream/node.ts';
import { openAgent } from '../../../src/entries/supervisor.ts';
import { openGossipTransport } from '../../../src/entries/transport/gossip.ts';
import { openTcpTransport } from '../../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../../src/entries/transport/udp.ts';
import { openWebSocketTransport } from '../../../src/entries/transport/websocket/node.ts';
import { memoryNodeOptions } from '../../host/log/house-scenes.ts';
import type { RowFixture } from '../table.ts';
import type { Closable } from './scene.ts';

/** A directory and a port, which only one open part can have. */
interface Place extends RowFixture {
  readonly directory: string;
  readonly listen: { readonly host: string; readonly port: number };
}

const state = defineState({}, {});
const member = ({ directory, listen }: Place) => ({
  id: 'a',
  members: { a: `${listen.host}:${listen.port}` },
  directory,
});

async function ready<Part extends { ready(): Promise<void> }>(opening: Promise<Part>): Promise<Part> {
  const part = await opening;
  return (await part.ready(), part);
}

/** The parts that own a real directory or port, by the name of their export. */
export const resourceRows: Readonly<Record<string, (place: Place) => Promise<Closable>>> = {
  openMember: (place) => ready(openMember({ ...member(place), state })),
  openMemberOn: (place) => ready(openMemberOn({ ...member(place), state }, (parts) => MultiPaxosNode.open(parts))),
  async sqliteStateMachine({ directory }) {
    const machine = sqliteStateMachine({ file: `${directory}/data.db`, apply() {} });
    await machine.clear!(); // starts its thread
    return machine;
  },
  openStore: (place) => ready(openStore(member(place))),
  openJobs: (place) => openJobs(member(place)),
  openStreams: (place) => openStreams(member(place)),
  openApp: (place) => ready(openApp(`quorate://a=${member(place).members.a}`, { id: 'a', directory: place.directory })),
  openFileJournal: ({ directory }) => openFileJournal({ directory, cluster: 'test', node: 'a' }),
  openAgent: ({ directory }) => openAgent({ directory }),
  openMembership: ({ listen }) => openMembership({ name: 'a', listen }),
  openTcpTransport: ({ listen }) => openTcpTransport({ id: 'a', cluster: 'test', listen }),
  openUdpTransport: ({ listen }) => openUdpTransport({ id: 'a', cluster: 'test', listen }),
  openGossipTransport: ({ listen }) => openGossipTransport({ id: 'a', cluster: 'test', listen }),
  openWebSocketTransport: ({ listen }) => openWebSocketTransport({ id: 'a', cluster: 'test', listen }),
  openInspection: ({ listen }) => openInspection({}, listen),
  openGrpcServer: ({ listen }) => openGrpcServer(rpcServer({ services: [] }), { listen }),
  openEtcdServer: async ({ listen, keep }) =>
    openEtcdServer(keep(await openStoreReplica(memoryNodeOptions('a'))), { listen }),
  async GracefulServer({ listen }) {
    const server = createServer().listen(listen);
    await once(server, 'listening');
    return new GracefulServer(server);
  },
};
