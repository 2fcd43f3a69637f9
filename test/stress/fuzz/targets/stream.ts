import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { ByteStream, ByteStreamListener, StreamConnector } from '../../../../src/transport/stream/byte-stream.ts';
import { encodeHello } from '../../../../src/transport/stream/hello.ts';
import { StreamNode } from '../../../../src/transport/stream/node.ts';
import { checkStreamOptions } from '../../../../src/transport/stream/options.ts';
import { concatenate } from '../mutate.ts';
import type { Random } from '../random.ts';
import { ensure, ensureSame, type Target } from '../target.ts';
import { anyValue } from '../values.ts';

const codec = messagePackCodec();
const MAX_FRAME_BYTES = 512;
const REASONS = [
  ...['malformed', 'bad-frame-length', 'version', 'cluster', 'own-id', 'unexpected-id', 'unauthenticated', 'duplicate'],
  'tls',
  ...['refused-by-peer', 'unknown-channel', 'no-listener'],
];

/**
 * Fuzzes the whole byte stream of a connection to a node that listens on channel `c` and has another peer. The first
 * input byte sets the chunk size; if it is even, a valid hello is sent first.
 */
export const stream: Target = {
  name: 'stream',
  valid: (random) => concatenate([random.bytes(1), ...random.list(6, () => part(random))]),
  async check(input) {
    const chunkBytes = 1 + (input[0] ?? 0);
    const node = new ListeningNode();
    const good = node.accept();
    good.feed(hello('good'));
    const bad = node.accept();
    if (chunkBytes % 2 === 1) bad.feed(hello('x'));
    for (let at = 1; at < input.length; at += chunkBytes) bad.feed(input.slice(at, at + chunkBytes));
    good.feed(concatenate([name(7, 'c'), frame(7, codec.encode('still here'))]));
    ensure(!good.over, 'another connection is over');
    ensureSame('what another peer sent', ['still here'], node.receivedFrom('good'));
    const { refused } = node.transport.status();
    ensure(
      Object.keys(refused).every((reason) => REASONS.includes(reason)),
      `counted: ${Object.keys(refused).join(' ')}`,
    );
    const verdict = bad.over ? 'rejected' : 'accepted';
    await node.transport.close();
    return verdict;
  },
};

function part(random: Random): Uint8Array {
  const channel = random.below(3);
  switch (random.below(8)) {
    case 0:
      return hello(random.pick(['x', 'a', random.name()]));
    case 1:
    case 2:
      return name(channel, random.pick(['c', 'silent', random.name()]));
    case 3:
      return frame(0, random.bytes(random.length(8)));
    default:
      return frame(channel, codec.encode(anyValue(random, 2)));
  }
}

function hello(id: string): Uint8Array {
  const fields = {
    version: 1,
    cluster: 'test',
    incarnation: '1',
    to: 'a',
    maxFrameBytes: MAX_FRAME_BYTES,
    nonce: null,
    features: [],
  };
  return frame(0, encodeHello({ ...fields, id }));
}

function name(channel: number, text: string): Uint8Array {
  return frame(0, concatenate([Uint8Array.of(channel), Buffer.from(text)]));
}

function frame(channel: number, body: Uint8Array): Uint8Array {
  const head = new Uint8Array(5);
  new DataView(head.buffer).setUint32(0, 1 + body.length);
  head[4] = channel;
  return concatenate([head, body]);
}

/** A listening node whose streams are fed by the test. */
class ListeningNode implements StreamConnector {
  readonly address = 'here';
  readonly transport: StreamNode;
  readonly #received: { readonly from: string; readonly message: unknown }[] = [];
  #accepted: (stream: ByteStream) => void = () => {};

  constructor() {
    const options = { id: 'a', cluster: 'test', maxFrameBytes: MAX_FRAME_BYTES, closeGraceMs: 0 };
    this.transport = new StreamNode(
      checkStreamOptions(options, (_option, address) => String(address)),
      this,
    );
    this.transport.channel('c').listen({ message: (from, message) => this.#received.push({ from, message }) });
    this.transport.channel('silent');
  }

  receivedFrom(id: string): unknown[] {
    return this.#received.filter(({ from }) => from === id).map(({ message }) => message);
  }

  /** Simulates an incoming connection. */
  accept(): FakeStream {
    const fed = new FakeStream();
    this.#accepted(fed);
    return fed;
  }

  checkAddress(_option: string, address: unknown): string {
    return String(address);
  }

  dial(): never {
    throw new Error('this node does not dial');
  }

  listen(accept: (stream: ByteStream) => void): void {
    this.#accepted = accept;
  }

  async close(): Promise<void> {}
}

class FakeStream implements ByteStream {
  readonly remote = 'somewhere:1';
  readonly host = 'somewhere';
  readonly certificate = null;
  readonly isTls = false;
  over = false;
  #listener: ByteStreamListener | null = null;

  begin(listener: ByteStreamListener): void {
    this.#listener = listener;
  }

  feed(chunk: Uint8Array): void {
    if (!this.over) this.#listener!.data(chunk);
  }

  write(_bytes: Uint8Array, written: () => void): void {
    queueMicrotask(written);
  }

  end(): void {
    this.#close();
  }

  destroy(): void {
    this.#close();
  }

  #close(): void {
    if (this.over) return;
    this.over = true;
    queueMicrotask(() => this.#listener?.closed(null));
  }
}
