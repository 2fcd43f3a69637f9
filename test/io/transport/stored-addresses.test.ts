import { describe, expect, it } from 'vitest';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createTransport, type CustomTransport } from '../../../src/entries/transport/custom.ts';

/** Nodes `a` and `b`, which announce their ids as addresses. Packets to addresses outside `hosts` are lost silently. */
function setup(addresses: Record<string, string> = {}) {
  const clock = new VirtualClock();
  const hosts = new Map<string, CustomTransport>();
  const used: string[] = [];
  function send(packet: Uint8Array, to: { address: string }): void {
    used.push(to.address);
    clock.after(1, () => hosts.get(to.address)?.receive(packet));
  }
  const a = createTransport({ id: 'a', address: 'a', addresses, send });
  const b = createTransport({ id: 'b', address: 'b', addresses: { a: 'a' }, send });
  hosts.set('a', a).set('b', b);
  a.channel('c').listen({ message() {} });
  /** Lets `b` send some messages, and returns the addresses to which `a` then replies. */
  async function replyAddresses(): Promise<string[]> {
    for (let i = 0; i < 20; i++) b.channel('c').send('a', i);
    await clock.run(100);
    used.length = 0;
    a.channel('c').send('b', 0);
    await clock.run(100);
    return used;
  }
  return { clock, hosts, a, b, replyAddresses };
}

describe('a custom transport whose peer announces another address than the stored one', () => {
  it('lets Raft elect a leader when one member knows only an old address of the other', async () => {
    const { clock, a, b } = setup();
    const options = { clock, members: { a: 'old-a', b: 'old-b' }, stateMachine: { apply: () => [] }, log() {} };
    await using first = await RaftNode.open({ ...options, transport: a, journal: new MemoryJournal(), seed: 1 });
    await using second = await RaftNode.open({ ...options, transport: b, journal: new MemoryJournal(), seed: 2 });
    b.setAddress('a', 'a');
    await clock.run(10_000);
    expect([first.status().leader, second.status().leader]).not.toContain(null);
  });

  it('uses the announced address only until the stored address responds', async () => {
    const { hosts, a, b, replyAddresses } = setup();
    a.setAddress('b', 'proxy', { stored: true });
    expect(await replyAddresses()).toEqual(['b']);
    hosts.set('proxy', b);
    expect(await replyAddresses()).toEqual(['proxy']);
  });

  it('keeps the stored address if the announced address does not respond', async () => {
    const { hosts, a, replyAddresses } = setup();
    hosts.delete('b');
    a.setAddress('b', 'proxy', { stored: true });
    expect(await replyAddresses()).toEqual(['proxy']);
  });

  it.each(['addresses', 'setAddress'])(
    'keeps an unresponsive stored address if the user also set it through `%s`',
    async (source) => {
      const { a, replyAddresses } = setup(source === 'addresses' ? { b: 'proxy' } : {});
      if (source === 'setAddress') a.setAddress('b', 'proxy');
      a.setAddress('b', 'proxy', { stored: true });
      expect(await replyAddresses()).toEqual(['proxy']);
    },
  );

  it("falls back to the user's address rather than the announced address", async () => {
    const { hosts, a, b, replyAddresses } = setup({ b: 'proxy' });
    hosts.set('proxy', b);
    a.setAddress('b', 'old', { stored: true });
    expect(await replyAddresses()).toEqual(['proxy']);
  });
});
