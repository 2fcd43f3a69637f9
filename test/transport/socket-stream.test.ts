import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SocketStream } from '../../src/transport/tcp/socket-stream.ts';

/** An accepted socket as a stream, and the socket at its other end. */
async function pair() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const other = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [socket] = (await once(server, 'connection')) as [Socket];
  server.close();
  onTestFinished(() => {
    other.destroy();
    socket.destroy();
  });
  const stream = new SocketStream(socket, 0, false);
  const begin = (data: (chunk: Uint8Array) => void) => stream.begin({ connected() {}, data, closed() {} });
  return { stream, begin, socket, other };
}

/** Creates a stream that has already read data, so that its next write is a reply. */
async function pairAfterRead() {
  const ends = await pair();
  ends.other.write('?');
  await new Promise(ends.begin);
  return ends;
}

describe('SocketStream', () => {
  it('delivers buffered bytes before newer bytes', async () => {
    const { begin, socket } = await pair();
    const received: number[] = [];
    socket.push(Uint8Array.of(1));
    await new Promise<void>((resolve) => {
      begin((chunk) => received.push(...chunk) === 2 && resolve());
      socket.push(Uint8Array.of(2));
    });
    expect(received).toEqual([1, 2]);
  });

  it("lets the caller reuse a delayed reply's buffer once the write callback runs", async () => {
    const { stream, socket, other } = await pairAfterRead();
    const bytes = Uint8Array.of(7, 7);
    socket.cork(); // simulates a full kernel buffer
    setImmediate(() => socket.uncork());
    stream.write(bytes, () => {
      bytes.fill(0);
      stream.end();
    });
    expect([...Buffer.concat(await other.toArray())]).toEqual([7, 7]);
  });
});
