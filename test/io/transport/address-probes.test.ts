import { expect, it, vi } from 'vitest';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { ECHO_CHANNEL, PROBE_CHANNEL } from '../../../src/io/transport/custom/address-check.ts';
import { encodePacket, parsePacket, type Packet } from '../../../src/io/transport/custom/packet.ts';

/** A node that has stored the address `old` for `b`, and whose send queue holds two probes. */
function setup(result: () => unknown = () => {}) {
  const used: string[] = [];
  const packets: Packet[] = [];
  function send(packet: Uint8Array, to: { address: string }): never {
    used.push(to.address);
    packets.push(parsePacket(packet)!);
    return result() as never;
  }
  const codec = { encode: () => Uint8Array.of(1), decode: () => 1 } as never;
  const a = createTransport({ id: 'a', cluster: 'x', address: 'a', maxQueuedBytes: 8192, codec, send });
  a.channel('c').listen({ message() {} });
  const store = (address: string) => a.setAddress('b', address, { stored: true });
  store('old');
  /** Delivers a packet from `b`, and returns the addresses to which the node then sends. */
  async function receive(channel = 'c', replyTo = 'new', body: Uint8Array = Uint8Array.of(1)): Promise<string[]> {
    a.receive(encodePacket({ cluster: 'x', from: 'b', to: 'a', replyTo, channel, body }));
    await new Promise(setImmediate);
    return used.splice(0);
  }
  return { a, packets, store, receive };
}

it.each(['', 'old'])('a peer that announces the address "%s" is not probed', async (replyTo) => {
  const { a, store, receive } = setup();
  a.setAddress('b', 'proxy');
  store('old');
  expect(await receive('c', replyTo)).toEqual([]);
});

it('an address set by the user is not probed, and is not used as a fallback after it is removed', async () => {
  const { a, store, receive } = setup();
  a.setAddress('b', 'proxy');
  expect(await receive()).toEqual([]);
  a.setAddress('b', null);
  store('old');
  expect(await receive()).toEqual(['old', 'new']);
});

it('a confirmed address is probed again only when the stored or the announced address changes', async () => {
  const { packets, store, receive } = setup();
  await receive();
  await receive(ECHO_CHANNEL, 'new', packets[0]!.body);
  store('old');
  expect(await receive()).toEqual([]);
  expect(await receive('c', 'newer')).toEqual(['old', 'newer']);
  store('other');
  expect(await receive('c', 'newer')).toEqual(['other', 'newer']);
});

it('a probe is echoed once to each known address of its sender', async () => {
  const { a, packets, receive } = setup();
  expect(await receive(PROBE_CHANNEL)).toEqual(['old', 'new']);
  expect(packets[0]).toMatchObject({ cluster: 'x', replyTo: 'a', channel: ECHO_CHANNEL });
  a.setAddress('b', null);
  expect(await receive(PROBE_CHANNEL)).toEqual(['new']);
});

it('an unexpected echo and an oversized probe are ignored', async () => {
  const { receive } = setup();
  expect(await receive(ECHO_CHANNEL)).toEqual([]);
  expect(await receive(PROBE_CHANNEL, 'old', new Uint8Array(4097))).toEqual([]);
  expect(await receive(ECHO_CHANNEL)).toEqual([]);
});

it('probes are no longer echoed when pending sends fill the send queue', async () => {
  const { packets, receive } = setup(() => new Promise(() => {}));
  for (let i = 0; i < 3; i++) await receive(PROBE_CHANNEL, 'old');
  expect(packets).toHaveLength(2);
});

it('an echo releases its send queue capacity if `send` throws', async () => {
  const { packets, receive } = setup(() => {
    throw new Error('no route');
  });
  for (let i = 0; i < 3; i++) await receive(PROBE_CHANNEL, 'old');
  expect(packets).toHaveLength(3);
});

it('the body of an error response to an echo is released', async () => {
  const cancel = vi.fn();
  await setup(() => ({ ok: false, status: 503, headers: {}, body: { cancel } })).receive(PROBE_CHANNEL, 'old');
  expect(cancel).toHaveBeenCalledOnce();
});

it('probes stop when the peer no longer announces an address', async () => {
  const { receive } = setup();
  await receive();
  expect(await receive('c', '')).toEqual([]);
});
