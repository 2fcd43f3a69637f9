import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it } from 'vitest';
import type { PeerProblemReason } from '../../../src/entries/core.js';
import { RaftNode } from '../../../src/entries/raft.js';
import { MemoryJournal, MemoryStore } from '../../../src/entries/storage/memory.js';
import { MemoryNetwork } from '../../../src/entries/transport/memory.js';
import {
  openTcpTransport,
  type StreamTransport,
  type TcpTransportOptions,
} from '../../../src/entries/transport/tcp.js';
import { Lines } from '../../e2e/process/lines.js';
import { spinUntil } from '../../support/until.js';
import { Authority } from './certificates.js';
import { helloFrame, StreamBench, tcp } from './stream-bench.js';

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

/** A member of a cluster of `a` and `b`. */
async function member(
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

/** The address of another program, which does that with each connection. */
async function program(serve: (socket: Socket) => void): Promise<string> {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => {}));
    serve(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  servers.push({ server, sockets });
  return `127.0.0.1:${(server.address() as { port: number }).port}`;
}

/** Waits until a node has a problem with `b`, and returns what `ready` says. */
async function complaint(node: RaftNode<number>, reason: string): Promise<string> {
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

describe('why a member cannot be reached over TCP:', () => {
  it('nothing listens at the address of one that was never up', async () => {
    const b = await bench.node('b');
    const { address } = b;
    await b.close();
    const node = await member(await bench.node('a'), address);
    await spinUntil(() => node.status().problems[0]?.message.includes('listens') === true, 'a refused connection');
    expect(await complaint(node, 'never-up')).toContain(
      `b has never been up (nothing listens at ${address}); a new cluster`,
    );
  });

  it('nothing listens any more at the address of one that was up', async () => {
    const [a, b] = [await bench.node('a'), await bench.node('b')];
    const node = await member(a, b.address);
    a.setAddress('b', b.address);
    const other = await member(b, b.address);
    await Promise.all([node.ready(), other.ready()]);
    await other.close();
    await b.close();
    expect(await complaint(node, 'not-listening')).toContain(
      `b cannot be reached: nothing listens at ${b.address}; start it, or correct its address`,
    );
  });

  it('the host name in its address is not known', async () => {
    const name = 'n'.repeat(64); // longer than names may be, so that nobody is asked
    const node = await member(await bench.node('a'), `${name}:7000`);
    expect(await complaint(node, 'unknown-host')).toMatch(/ENOTFOUND.*; correct the host name in its address/);
  });

  it('no address is known', async () => {
    const node = await member(await bench.node('a'), null);
    expect(await complaint(node, 'no-address')).toContain(
      'no address is known for it here, and it has not connected; set its address in the option members',
    );
  });

  it('its address in the log is not one for TCP', async () => {
    const store = new MemoryStore();
    const elsewhere = await member(
      new MemoryNetwork().transport('a') as unknown as StreamTransport,
      'the other one',
      new MemoryJournal({ store }),
    );
    await elsewhere.close();
    const node = await member(await bench.node('a'), null, new MemoryJournal({ store }));
    expect(await complaint(node, 'invalid-address')).toContain('cannot use its address, "the other one"');
  });

  it('a program there takes the connection and says nothing', async () => {
    const address = await program(() => {});
    const node = await member(await bench.node('a', { handshakeTimeoutMs: 20 }), address);
    expect(await complaint(node, 'no-answer')).toContain('b cannot be reached: no hello within 20 ms; check');
  });

  it('another program answers there', async () => {
    const address = await program((socket) =>
      socket.once('data', () => socket.end('HTTP/1.1 400 Bad Request\r\n\r\n')),
    );
    const node = await member(await bench.node('a'), address);
    expect(await complaint(node, 'other-program')).toContain('correct its address');
  });

  it('it speaks another version of the protocol', async () => {
    const hello = helloFrame({ version: 2, id: 'b' });
    const address = await program((socket) => socket.once('data', () => socket.write(hello)));
    const node = await member(await bench.node('a'), address);
    expect(await complaint(node, 'other-version')).toContain(
      'it speaks version 2, this node 1; run compatible versions',
    );
  });

  it.each<[string, PeerProblemReason, Options, Options, RegExp]>([
    [
      'it belongs to another cluster',
      'other-cluster',
      {},
      { cluster: 'other' },
      /give all nodes and clients the same option cluster/,
    ],
    [
      'it has another secret',
      'other-secret',
      { secret },
      { secret: `${secret}!` },
      /give all nodes the same option secret/,
    ],
    ['it has no secret', 'other-secret', { secret }, {}, /give all nodes the same option secret/],
    ['only it has a secret', 'other-secret', {}, { secret }, /give all nodes the same option secret/],
    ['only it has TLS', 'hung-up', {}, { tls: identities.b }, /all nodes have the option tls, or none/],
    ['it has no TLS', 'hung-up', { tls: identities.a }, {}, /all nodes have the option tls, or none/],
    [
      'its certificate is of a foreign authority',
      'certificate',
      { tls: identities.a },
      { tls: identities.foreign },
      /give each node a certificate for its id/,
    ],
  ])('%s', async (_, reason, own, other, remedy) => {
    const b = await bench.node('b', other);
    const node = await member(await bench.node('a', own), b.address);
    expect(await complaint(node, reason)).toMatch(remedy);
  });

  it('the certificate at its address is for another node', async () => {
    const [own, other]: Options[] = [{ tls: identities.a }, { tls: identities.c }];
    const c = await bench.node('c', other);
    const node = await member(await bench.node('a', own), c.address);
    expect(await complaint(node, 'certificate')).toContain('names "c", not b; give each node a certificate for its id');
  });

  it('another member is at its address', async () => {
    const c = await bench.node('c');
    const node = await member(await bench.node('a'), c.address);
    expect(await complaint(node, 'other-member')).toContain('another node answers there; correct its address');
  });

  it('the process at its address has the id of this one', async () => {
    const again = await bench.node('a');
    const node = await member(await bench.node('a'), again.address);
    expect(await complaint(node, 'same-id')).toContain('the node there has the id of this one; give each node an id');
  });

  it('two processes connect with its id by turns', async () => {
    const a = await bench.node('a');
    const node = await member(a, null);
    for (let i = 0; i < 2; i++) await bench.client('b', [a]);
    expect(await complaint(node, 'same-id')).toContain(
      'b: two processes connect with this id and keep replacing each other',
    );
  });
});
