import { EventEmitter } from 'node:events';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Counters } from '../../src/transport/counters.ts';
import { PacketSocket } from '../../src/transport/gossip/packet-socket.ts';
import { GossipConnections } from '../../src/transport/gossip/streams.ts';

class MockSocket extends EventEmitter {
  destroyed = false;
  timeout = 0;
  writableLength = 0;
  readonly write = vi.fn<(bytes: Buffer, done?: (error?: Error) => void) => void>();
  readonly end = vi.fn();
  cork() {}
  uncork() {}
  setNoDelay() {}
  setTimeout(ms: number) {
    this.timeout = ms;
  }
  destroy() {
    this.destroyed = true;
    this.emit('close');
  }
}

function setUp() {
  const server = new EventEmitter();
  const deliver = vi.fn();
  const open = (bytes: Buffer) => {
    const [kind, from] = bytes.toString().split(' ');
    return { kind, from } as never;
  };
  const limits = { maxConnections: 2, maxFrameBytes: 100, handshakeTimeoutMs: 7, idleTimeoutMs: 30 };
  const streams = new GossipConnections(server as never, limits as never, new Counters(), {
    encodeGreeting: vi.fn(),
    decodePacket: open,
    deliver,
  });
  const accept = (...packets: string[]) => {
    const socket = new MockSocket();
    server.emit('connection', socket);
    socket.emit('data', Buffer.concat(packets.flatMap((text) => [Buffer.of(0, 0, 0, text.length), Buffer.from(text)])));
    return socket;
  };
  const peer = { id: 'a', target: null, endpoint: () => null, sent: 0, sentBytes: 0, queuedBytes: 0, dropped: 0 };
  return { accept, deliver, peer, send: (bytes = 1) => streams.send(peer as never, Buffer.alloc(bytes)) };
}

it('a gossip transport at its connection limit rejects new connections until a peer disconnects', () => {
  const { accept } = setUp();
  const sockets = [accept('greeting a'), accept('greeting b'), accept()];
  expect(sockets.map(({ destroyed }) => destroyed)).toEqual([false, false, true]);
  sockets[0]!.destroy();
  expect(accept().destroyed).toBe(false);
});

it("a gossip connection is destroyed if it sends a message under another peer's id", () => {
  const { accept, deliver } = setUp();
  expect(accept('greeting a', 'message a', 'message b', 'message a').destroyed).toBe(true);
  expect(deliver).toHaveBeenCalledOnce();
});

it("a gossip transport replies on a peer's newer connection after the older connection closes", () => {
  const { accept, send } = setUp();
  const older = accept('greeting a');
  const newer = accept('greeting a');
  older.destroy();
  expect(send()).toBeNull();
  newer.emit('end');
  expect(send()).toBe('unreachable');
});

it('a gossip connection queues at most twice `maxFrameBytes`', () => {
  const { accept, send } = setUp();
  accept('greeting a').writableLength = 150;
  expect([send(50), send(51)]).toEqual([null, 'queue-full']);
});

it('a gossip connection counts bytes as queued until they are written or lost', () => {
  const { accept, send, peer } = setUp();
  const socket = accept('greeting a');
  for (const bytes of [1, 2, 3]) send(bytes);
  expect(peer.queuedBytes).toBe(18);
  for (const [bytes, done] of socket.write.mock.calls) done?.(bytes.length === 3 ? new Error('reset') : undefined);
  expect(peer).toMatchObject({ queuedBytes: 0, sent: 2, dropped: 1 });
});

it('an inbound gossip connection is half-closed after twice the idle timeout, then destroyed', () => {
  const socket = setUp().accept('greeting a');
  socket.emit('timeout');
  expect([socket.timeout, socket.end.mock.calls.length, socket.destroyed]).toEqual([60, 1, false]);
  socket.emit('timeout');
  expect(socket.destroyed).toBe(true);
});

it("a timed-out gossip connection is not used even if the peer's greeting arrives later", () => {
  const { accept, send } = setUp();
  const socket = accept();
  socket.emit('timeout');
  socket.emit('data', Buffer.concat([Buffer.of(0, 0, 0, 10), Buffer.from('greeting a')]));
  expect(send()).toBe('unreachable');
});

const user = { frame() {}, badLength() {}, ended() {} };

it('a gossip socket is destroyed if connecting times out', () => {
  const socket = Object.assign(new MockSocket(), { connecting: true });
  new PacketSocket(socket as never, 100, user);
  socket.emit('timeout');
  expect(socket.destroyed).toBe(true);
});

it('a closing gossip socket is destroyed after the grace period', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const socket = new MockSocket();
  const closing = new PacketSocket(socket as never, 100, user).close(200);
  vi.advanceTimersByTime(190);
  expect(socket.destroyed).toBe(false);
  vi.advanceTimersByTime(20);
  expect(socket.destroyed).toBe(true);
  await closing;
});
