import { connect, createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { PeerProblemReason } from '../../src/entries/core.ts';
import { RaftNode } from '../../src/entries/raft.ts';
import { MemoryJournal, MemoryStore } from '../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { openTcpTransport, type StreamTransport, type TcpTransportOptions } from '../../src/entries/transport/tcp.ts';
import { Lines } from '../e2e/process/lines.ts';
import { spinUntil } from '../support/until.ts';
import { Authority } from './certificates.ts';
import { helloFrame, StreamBench, tcp } from './stream-bench.ts';

type Options = Partial<TcpTransportOptions>;

const bench = new StreamBench({ ...tcp, open: (options) => openTcpTransport(options) });
const nodes: RaftNode<number>[] = [];
const servers: { readonly server: Server; readonly sockets: Socket[] }[] = [];

afterEach(async () => {
  await Promise.all(nodes.splice(0).map((node) => node.close()));
  await bench.reset();
  for (const { server, sockets } of servers.splice(0)) {
    for (const socket of sockets) socket.destroy();
    await new Promise((resolve) => server.close(resolve));
  }
});

/** Opens a Raft node in a cluster of `a` and `b`. */
async function openMember(
  transport: StreamTransport,
  addressOfB: string | null,
  journal = new MemoryJournal(),
): Promise<RaftNode<number>> {
  const members = { a: transport.status().address, b: addressOfB };
  const node = await RaftNode.open<number>({
    transport,
    journal,
    members,
    stateMachine: new Lines(),
    electionTimeoutMs: 100,
  });
  nodes.push(node);
  return node;
}

/** Starts a plain TCP server that passes each connection to `serve`, and returns its address. */
async function startPlainServer(serve: (socket: Socket) => void): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}));
    serve(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  servers.push({ server, sockets });
  return `127.0.0.1:${(server.address() as { port: number }).port}`;
}

/** Waits until the node reports `reason` for member `b`, and returns the error message of `ready`. */
async function readyErrorMessage(node: RaftNode<number>, reason: string): Promise<string> {
  const has = (): boolean => node.status().problems.some((found) => found.member === 'b' && found.reason === reason);
  await spinUntil(has, () => `${reason} in ${JSON.stringify(node.status().problems)}`);
  const error = await node.ready({ timeoutMs: 0 }).catch((cause: unknown) => cause);
  expect(error).toMatchObject({ code: 'not-ready' });
  return (error as Error).message;
}

const secret = 'a secret of twenty-seven bytes';
const authority = await Authority.create('an authority');
const foreign = await Authority.create('a foreign authority');
const identities = {
  a: await authority.identity('a'),
  b: await authority.identity('b'),
  c: await authority.identity('c'),
  foreign: await foreign.identity('b'),
};

describe('ready() diagnostics for an unreachable TCP member', () => {
  it('reports `never-up` when a member has never listened at its address', async () => {
    // The port of an open client socket refuses connections. A closed server's port could go to another listener.
    const { promise: clientPort, resolve } = Promise.withResolvers<number>();
    const server = await startPlainServer((socket) => resolve(socket.remotePort!));
    connect(Number(server.split(':')[1]), '127.0.0.1').on('error', () => {});
    const address = `127.0.0.1:${await clientPort}`;
    const node = await openMember(await bench.node('a'), address);
    await spinUntil(() => node.status().problems[0]?.message.includes('listens') === true, 'a refused connection');
    expect(await readyErrorMessage(node, 'never-up')).toContain(
      `b has never been up (nothing listens at ${address}); a new cluster`,
    );
  });

  it('reports `not-listening` when a previously connected member has stopped', async () => {
    const [a, b] = [await bench.node('a'), await bench.node('b')];
    const node = await openMember(a, b.address);
    a.setAddress('b', b.address);
    const other = await openMember(b, b.address);
    await Promise.all([node.ready(), other.ready()]);
    await other.close();
    await b.close();
    expect(await readyErrorMessage(node, 'not-listening')).toContain(
      `b cannot be reached: nothing listens at ${b.address}; start it, or correct its address`,
    );
  });

  it('reports `unknown-host` when the host name does not resolve', async () => {
    const name = 'n'.repeat(64); // too long for a DNS label, so no DNS query is sent
    const node = await openMember(await bench.node('a'), `${name}:7000`);
    expect(await readyErrorMessage(node, 'unknown-host')).toMatch(/ENOTFOUND.*; correct the host name in its address/);
  });

  it('reports `no-address` when the member has no address', async () => {
    const node = await openMember(await bench.node('a'), null);
    expect(await readyErrorMessage(node, 'no-address')).toContain(
      'no address is known for it here, and it has not connected; set its address in the option members',
    );
  });

  it('reports `invalid-address` when the address in the log is not a TCP address', async () => {
    const store = new MemoryStore();
    const elsewhere = await openMember(
      new MemoryNetwork().transport('a') as unknown as StreamTransport,
      'the other one',
      new MemoryJournal({ store }),
    );
    await elsewhere.close();
    const node = await openMember(await bench.node('a'), null, new MemoryJournal({ store }));
    expect(await readyErrorMessage(node, 'invalid-address')).toContain('cannot use its address, "the other one"');
  });

  it('reports `no-answer` when the server accepts but never sends a hello', async () => {
    const address = await startPlainServer(() => {});
    const node = await openMember(await bench.node('a', { handshakeTimeoutMs: 20 }), address);
    expect(await readyErrorMessage(node, 'no-answer')).toContain('b cannot be reached: no hello within 20 ms; check');
  });

  it('reports `other-program` when an HTTP server answers', async () => {
    const address = await startPlainServer((socket) =>
      socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')),
    );
    const node = await openMember(await bench.node('a'), address);
    expect(await readyErrorMessage(node, 'other-program')).toContain('correct its address');
  });

  it('reports `other-version` when the protocol versions differ', async () => {
    const hello = helloFrame({ version: 2, id: 'b' });
    const address = await startPlainServer((socket) => socket.once('data', () => socket.write(hello)));
    const node = await openMember(await bench.node('a'), address);
    expect(await readyErrorMessage(node, 'other-version')).toContain(
      'it speaks version 2, this node 1; run compatible versions',
    );
  });

  it.each<[string, PeerProblemReason, Options, Options, RegExp]>([
    [
      'reports `other-cluster` when the cluster names differ',
      'other-cluster',
      {},
      { cluster: 'other' },
      /give all nodes and clients the same option cluster/,
    ],
    [
      'reports `other-secret` when the secrets differ',
      'other-secret',
      { secret },
      { secret: `${secret}!` },
      /give all nodes the same option secret/,
    ],
    [
      'reports `other-secret` when the peer has no secret',
      'other-secret',
      { secret },
      {},
      /give all nodes the same option secret/,
    ],
    [
      'reports `other-secret` when only the peer has a secret',
      'other-secret',
      {},
      { secret },
      /give all nodes the same option secret/,
    ],
    [
      'reports `hung-up` when only the peer uses TLS',
      'hung-up',
      {},
      { tls: identities.b },
      /all nodes have the option tls, or none/,
    ],
    [
      'reports `hung-up` when the peer does not use TLS',
      'hung-up',
      { tls: identities.a },
      {},
      /all nodes have the option tls, or none/,
    ],
    [
      "reports `certificate` when the peer's certificate is from an untrusted CA",
      'certificate',
      { tls: identities.a },
      { tls: identities.foreign },
      /give each node a certificate for its id/,
    ],
  ])('%s', async (_, reason, own, other, remedy) => {
    const b = await bench.node('b', other);
    const node = await openMember(await bench.node('a', own), b.address);
    expect(await readyErrorMessage(node, reason)).toMatch(remedy);
  });

  it("reports `certificate` when the peer's certificate names another node", async () => {
    const [own, other]: Options[] = [{ tls: identities.a }, { tls: identities.c }];
    const c = await bench.node('c', other);
    const node = await openMember(await bench.node('a', own), c.address);
    expect(await readyErrorMessage(node, 'certificate')).toContain(
      'names "c", not b; give each node a certificate for its id',
    );
  });

  it('reports `other-member` when a different node answers at the address', async () => {
    const c = await bench.node('c');
    const node = await openMember(await bench.node('a'), c.address);
    expect(await readyErrorMessage(node, 'other-member')).toContain('another node answers there; correct its address');
  });

  it("reports `same-id` when the peer has this node's id", async () => {
    const again = await bench.node('a');
    const node = await openMember(await bench.node('a'), again.address);
    expect(await readyErrorMessage(node, 'same-id')).toContain(
      'the node there has the id of this one; give each node an id',
    );
  });

  it('reports `same-id` when two processes keep connecting with one id', async () => {
    const a = await bench.node('a');
    const node = await openMember(a, null);
    for (let i = 0; i < 2; i++) await bench.client('b', [a]);
    expect(await readyErrorMessage(node, 'same-id')).toContain('b: two processes connect with this id');
  });
});
