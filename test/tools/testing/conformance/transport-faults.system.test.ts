import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { Channel, ChannelListener, ChannelSupport, Transport } from '../../../../src/entries/core.ts';
import { transportCases } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { memorySupports } from './memory-supports.ts';
import { failureOf } from './run-cases.ts';

type Wrap = (transport: Transport, network: MemoryNetwork) => Partial<Transport>;
type WrapChannel = (channel: Channel) => Partial<Channel>;

/** Returns a proxy of `target` with some members replaced. */
function withOverrides<T extends object>(target: T, members: Partial<T>): T {
  return new Proxy(target, {
    get(_, name) {
      if (Object.hasOwn(members, name)) return Reflect.get(members, name) as unknown;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value as () => unknown).bind(target) : value;
    },
  });
}

/** Replaces members of every channel, keeping one channel object per name. */
function wrapChannels(wrap: WrapChannel): Wrap {
  return (transport) => {
    const channels = new Map<string, Channel>();
    const channel = (name: string): Channel => {
      const known = channels.get(name) ?? withOverrides(transport.channel(name), wrap(transport.channel(name)));
      channels.set(name, known);
      return known;
    };
    return { channel };
  };
}

/** Intercepts the calls to each channel listener. */
function wrapListeners(wrap: (listener: ChannelListener) => Partial<ChannelListener>): Wrap {
  return wrapChannels((channel) => ({
    listen: (listener) => channel.listen({ ...listener, ...wrap(listener) }),
  }));
}

const small: ChannelSupport = { ordered: true, maxBytes: 4096 };
const isLarge = (message: unknown): boolean => message instanceof Uint8Array && message.length > small.maxBytes;
const counts = (transport: Transport): Partial<ReturnType<Transport['status']>> => transport.status();

/** Faulty transports, each with the name of the conformance case that must detect it. */
const faults: readonly { readonly name: string; readonly found: string; readonly wrap: Wrap }[] = [
  {
    name: 'delivers inside listen',
    found: 'never calls a listener inside send or listen',
    wrap: wrapChannels((channel) => ({
      listen(listener) {
        listener.peer?.('a', true);
        return channel.listen(listener);
      },
    })),
  },
  {
    name: 'accepts an oversized message for an absent peer',
    found: 'says why it drops a message, and how large one may be, where it says so at all',
    wrap: wrapChannels((channel) => ({
      trySend: (to, message) => (channel.send(to, message) ? null : 'unreachable'),
    })),
  },
  {
    name: 'reports a size limit for an absent peer',
    found: 'says why it drops a message, and how large one may be, where it says so at all',
    wrap: wrapChannels(() => ({ maxBytesTo: () => 1000 })),
  },
  {
    name: 'delivers inside send',
    found: 'never calls a listener inside send or listen',
    wrap: (() => {
      const listeners = new Map<string, ChannelListener>();
      return (transport: Transport): Partial<Transport> =>
        wrapChannels((channel) => ({
          listen(listener) {
            listeners.set(`${transport.id} ${channel.name}`, listener);
            return channel.listen({ peer: (id, up) => listener.peer?.(id, up), message: () => {} });
          },
          send(to, message) {
            listeners.get(`${to} ${channel.name}`)?.message(transport.id, message);
            return true;
          },
        }))(transport, undefined as never);
    })(),
  },
  {
    name: 'lets messages overtake each other',
    found: 'keeps the order of thousands of messages',
    wrap: wrapListeners((listener) => {
      let held: (() => void) | null = null;
      return {
        message(from, message) {
          const deliver = (): void => listener.message(from, message);
          if (message === 7) return void (held = deliver);
          deliver();
          if (message === 8) held?.();
        },
      };
    }),
  },
  {
    name: 'loses a message',
    found: 'loses none of the messages that it took',
    wrap: wrapListeners((listener) => ({
      message: (from, message) => (message === 50 ? undefined : listener.message(from, message)),
    })),
  },
  {
    name: 'delivers twice',
    found: 'loses none of the messages that it took',
    wrap: wrapListeners((listener) => ({
      message(from, message) {
        listener.message(from, message);
        if (message === 50) listener.message(from, message);
      },
    })),
  },
  {
    name: 'accepts an oversized message and then drops it',
    found: 'carries a message as large as it says, and drops and counts a larger one',
    wrap: wrapChannels((channel) => ({
      supports: small,
      send: (to, message) => isLarge(message) || channel.send(to, message),
    })),
  },
  {
    name: 'does not count oversized messages',
    found: 'carries a message as large as it says, and drops and counts a larger one',
    wrap: wrapChannels((channel) => ({
      supports: small,
      send: (to, message) => !isLarge(message) && channel.send(to, message),
    })),
  },
  {
    name: 'throws for an unknown peer',
    found: 'returns false for peers that nobody knows, and never throws',
    wrap: wrapChannels((channel) => ({
      send(to, message) {
        if (to === 'nobody') throw new Error('who?');
        return channel.send(to, message);
      },
    })),
  },
  {
    name: 'mixes channels',
    found: 'keeps channels apart',
    wrap: (transport, network) =>
      wrapChannels(() => ({ send: (to, message) => transport.channel('one').send(to, message) }))(transport, network),
  },
  {
    name: 'creates a new channel object on every call',
    found: 'has one channel of a name, which says what it supports',
    wrap: (transport) => ({ channel: (name) => withOverrides(transport.channel(name), {}) }),
  },
  {
    name: 'delivers to everybody',
    found: 'carries messages between three nodes, each to the one that it is for',
    wrap: (transport) =>
      wrapChannels((channel) => ({
        send: (to, message) =>
          counts(transport)
            .peers!.map(({ id }) => channel.send(id, message))
            .includes(true) && to !== '',
      }))(transport, undefined as never),
  },
  {
    name: 'turns bytes into arrays',
    found: 'carries every kind of value',
    wrap: wrapChannels((channel) => ({
      send: (to, message) => channel.send(to, message instanceof Uint8Array ? [...message] : message),
    })),
  },
  {
    name: 'reuses the buffer that it decodes from',
    found: 'keeps bytes that have arrived as they are while others arrive',
    wrap: wrapListeners((listener) => {
      const buffer = new Uint8Array(3000);
      return {
        message(from, message) {
          const { number, bytes } = message as { number: number; bytes: Uint8Array };
          buffer.set(bytes);
          listener.message(from, { number, bytes: buffer });
        },
      };
    }),
  },
  {
    name: 'shares memory with the sender',
    found: 'hands out copies of what was sent',
    wrap: () => ({}),
  },
  {
    name: 'accepts unsupported values',
    found: 'refuses values that messages must not hold',
    wrap: () => ({}),
  },
  {
    name: 'allows two listeners on a channel',
    found: 'has one listener a channel, and another one when that has stopped',
    wrap: wrapChannels((channel) => {
      let stop = (): void => {};
      return {
        listen(listener) {
          stop();
          return (stop = channel.listen(listener));
        },
      };
    }),
  },
  {
    name: 'keeps delivering to a listener that has stopped',
    found: 'has one listener a channel, and another one when that has stopped',
    wrap: wrapChannels((channel) => {
      const all = new Set<ChannelListener>();
      let stop: (() => void) | null = null;
      return {
        listen(listener) {
          stop?.();
          all.add(listener);
          stop = channel.listen({ message: (...args) => all.forEach((one) => one.message(...args)) });
          return () => {};
        },
      };
    }),
  },
  {
    name: 'does not count messages that have no listener',
    found: 'drops what nobody listens to, and counts it',
    wrap: (transport) => ({ status: () => ({ ...transport.status(), refused: {} }) }),
  },
  {
    name: 'counts nothing',
    found: 'counts messages by peer',
    wrap: (transport) => ({
      status() {
        const { peers, ...rest } = transport.status();
        return { ...rest, peers: peers.map((peer) => ({ ...peer, sent: 0, received: 0 })) };
      },
    }),
  },
  {
    name: 'reports dialing a peer whose address was removed',
    found: 'forgets an address when told null, whether it knew one or not',
    wrap: (transport) => ({
      status() {
        const { peers, ...rest } = transport.status();
        return { ...rest, peers: peers.map((peer) => ({ ...peer, address: peer.id })) };
      },
    }),
  },
  {
    name: 'has a queue without a bound',
    found: 'bounds the queue of a peer, and counts what it drops',
    wrap: wrapChannels((channel) => ({ send: (to, message) => channel.send(to, message) || true })),
  },
  {
    name: 'accepts any id',
    found: 'refuses what is no node id',
    wrap: () => ({ setAddress: () => {} }),
  },
  {
    name: 'fails when it is closed twice',
    found: 'closes more than once, and by await using',
    wrap(transport) {
      let closed = false;
      const close = async (): Promise<void> => {
        if (closed) throw new Error('closed already');
        closed = true;
        await transport.close();
      };
      return { close };
    },
  },
  {
    name: 'delivers after it was closed',
    found: 'sends and delivers nothing once it is closed',
    wrap: () => ({ close: () => Promise.resolve() }),
  },
  {
    name: 'never reports a disconnected peer',
    found: 'tells listeners of peers that come and go',
    wrap: wrapListeners((listener) => ({ peer: (id, up) => (up ? listener.peer?.(id, up) : undefined) })),
  },
  {
    name: 'does not report existing peers to late listeners',
    found: 'tells those who listen late of the peers that are there',
    wrap: wrapChannels((channel) => ({
      listen(listener) {
        let late = channel.name === 'late';
        queueMicrotask(() => queueMicrotask(() => (late = false)));
        return channel.listen({ ...listener, peer: (id, up) => (late ? undefined : listener.peer?.(id, up)) });
      },
    })),
  },
];

/**
 * Runs a case against a faulty transport and returns the error message. Unlike `failureOf`, also accepts errors thrown
 * by the transport itself.
 */
async function failureMessage(found: string, wrap: Wrap): Promise<string> {
  const all = { ...memorySupports, copies: true, checksValues: true };
  const network = (): { open: MemoryNetwork['transport'] } => {
    const memory = new MemoryNetwork({ maxQueuedMessages: 300 });
    return { open: (id) => ((transport) => withOverrides(transport, wrap(transport, memory)))(memory.transport(id)) };
  };
  const cases = transportCases({ network, timeoutMs: 100 }, all);
  const { run } = cases.find(({ name }) => name === found)!;
  return run().then(
    () => 'nothing',
    (error: Error) => error.message,
  );
}

describe('transport conformance suite', () => {
  it.each(faults)('detects a transport that $name', async ({ found, wrap }) => {
    const complaint = await failureMessage(found, wrap);
    expect(complaint).not.toBe('nothing');
    expect(complaint).toMatch(/expected|who\?|closed already/);
  });

  it('omits the cases for capabilities that the transport does not declare', () => {
    const setup = { network: () => ({ open: (id: string) => new MemoryNetwork().transport(id) }) };
    const promised = { ...memorySupports, copies: true, checksValues: true, addresses: true };
    const least = {
      ...memorySupports,
      ordered: false,
      loss: true,
      notices: false,
      queuedMessages: null,
      reopens: false,
    };
    const names = (supports: typeof memorySupports): string[] =>
      transportCases(setup, supports).map(({ name }) => name);
    expect(new Set(names(promised)).size).toBe(names(promised).length);
    expect(names(promised).filter((name) => !names(least).includes(name))).toHaveLength(12);
  });

  it('accepts lost and duplicated messages only if the transport declares them', async () => {
    let sent = 0;
    const unreliable = wrapChannels((channel) => ({
      send(to, message) {
        sent++;
        if (sent % 3 === 0) return true;
        return sent % 5 === 0 ? channel.send(to, message) && channel.send(to, message) : channel.send(to, message);
      },
    }));
    const network = (): { open: MemoryNetwork['transport'] } => {
      const memory = new MemoryNetwork({ codec: messagePackCodec() });
      return {
        open: (id) => ((transport) => withOverrides(transport, unreliable(transport, memory)))(memory.transport(id)),
      };
    };
    const supports = { ...memorySupports, loss: true, duplicates: true, queuedMessages: null };
    const names = ['counts messages by peer', 'returns false for peers that nobody knows, and never throws'];
    const cases = transportCases({ network }, supports).filter(({ name }) => !names.includes(name));
    for (const { run } of cases) await run();
    const reliable = transportCases({ network, timeoutMs: 50 }, { ...supports, loss: false, duplicates: false });
    expect(await failureOf(reliable, 'loses none of the messages that it took')).toMatch('within 50 ms');
  });
});

it('a conformance case times out for a transport that delivers no messages or peer events', async () => {
  const channel = { name: 'x', supports: { ordered: true, maxBytes: 1000 }, send: () => true, listen: () => () => {} };
  const status = { address: null, peers: [], refused: {} };
  const rest = { setAddress() {}, status: () => status, close: async () => {}, [Symbol.asyncDispose]: async () => {} };
  const network = () => ({ open: (id: string) => ({ id, channel: () => channel, ...rest }) });
  const [first] = transportCases({ network, timeoutMs: 20 }, { ...memorySupports, notices: false });
  await expect(first!.run()).rejects.toThrow('within 20 ms');
});
