import { describe, expect, it, onTestFinished } from 'vitest';
import { messagePackCodec } from '../../src/entries/codec.ts';
import { systemClock, type Codec, type Transport } from '../../src/entries/core.ts';
import { RecordingTransport } from '../../src/entries/testing.ts';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../src/entries/transport/tcp.ts';
import { openUdpTransport } from '../../src/entries/transport/udp.ts';
import { openPortTransport } from '../../src/entries/transport/worker.ts';
import { raftCodec } from '../../src/raft/message-codec.ts';

const general = messagePackCodec();

/** A codec that tags values with `mark`, so that a test can see which codec was used. */
function taggingCodec(mark: string): Codec {
  return {
    encode: (value) => general.encode({ mark, value }),
    decode: (bytes) => {
      const { mark: found, value } = general.decode(bytes) as { mark: string; value: unknown };
      return `${found}: ${String(value)}`;
    },
  };
}

async function overTcp(codecs: Record<string, Codec> = {}): Promise<Transport[]> {
  const common = { cluster: 'test', codecs };
  const a = await openTcpTransport({ ...common, id: 'a', listen: { host: '127.0.0.1', port: 0 } });
  const b = await openTcpTransport({ ...common, id: 'b', listen: null, addresses: { a: a.address! } });
  await b.connected('a');
  onTestFinished(async () => {
    await a.close();
    await b.close();
  });
  return [a, b];
}

function inMemory(codec?: Codec): Transport[] {
  const network = new MemoryNetwork(codec === undefined ? {} : { codec });
  return [network.transport('a'), network.transport('b')];
}

/** Opens a channel on both nodes with each codec in turn, sends a word from `b`, and returns what `a` receives. */
function delivered([a, b]: readonly Transport[], ...codecs: readonly Codec[]): Promise<unknown> {
  for (const codec of codecs) for (const transport of [a!, b!]) transport.channel('c', { codec });
  return new Promise((resolve) => {
    a!.channel('c').listen({ message: (_, message) => resolve(message) });
    const channel = b!.channel('c');
    channel.listen({ message: () => {}, peer: () => channel.send('a', 'word') });
  });
}

it('a TCP transport uses the codec passed to `channel()`', async () => {
  expect(await delivered(await overTcp(), taggingCodec('own'))).toBe('own: word');
});

it('a channel that is opened twice keeps its first codec', async () => {
  expect(await delivered(await overTcp(), taggingCodec('first'), taggingCodec('second'))).toBe('first: word');
});

it("a transport's `codecs` option overrides the codec passed to `channel()`", async () => {
  expect(await delivered(await overTcp({ c: taggingCodec('named') }), taggingCodec('own'))).toBe('named: word');
});

it("a memory transport uses a channel's codec only if the network has a codec too", async () => {
  expect(await delivered(inMemory(general), taggingCodec('own'))).toBe('own: word');
  expect(await delivered(inMemory(), taggingCodec('own'))).toBe('word');
});

it("`RecordingTransport` passes a channel's codec to the wrapped transport", async () => {
  const recorded = inMemory(general).map((transport) => new RecordingTransport(transport, { clock: systemClock }));
  expect(await delivered(recorded, taggingCodec('own'))).toBe('own: word');
});

describe.each(['UDP', 'ports'])('channel codecs over %s, where only the `codecs` option applies', (kind) => {
  async function openChannel(codec: Codec, codecs: Record<string, Codec> = {}): Promise<string> {
    const common = { id: 'a', cluster: 'test', codecs };
    await using transport =
      kind === 'UDP'
        ? await openUdpTransport({ ...common, listen: { host: '127.0.0.1', port: 0 } })
        : openPortTransport(common);
    return transport.channel('c', { codec }).name;
  }

  it('refuses the codec of a channel, and points to the `codecs` option', async () => {
    await expect(openChannel(taggingCodec('own'))).rejects.toThrow(/option codecs, as c,/);
  });

  it('accepts it when `codecs` has an entry for the channel', async () => {
    expect(await openChannel(taggingCodec('own'), { c: taggingCodec('own') })).toBe('c');
  });

  it('accepts a codec that is only an optimization', async () => {
    expect(await openChannel(raftCodec())).toBe('c');
  });
});
