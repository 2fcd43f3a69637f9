import { describe, expect, it } from 'vitest';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { InvalidOptionError, isQuorateError } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

function setup(): { clock: VirtualClock; open: (id: string) => CausalBroadcast; got: string[] } {
  const [clock, network, members] = [new VirtualClock(), new MemoryNetwork(), ['a', 'b', 'c']];
  const got: string[] = [];
  const transports = new Map<string, ReturnType<MemoryNetwork['transport']>>();
  const open = (id: string): CausalBroadcast => {
    const transport = transports.get(id) ?? network.transport(id);
    transports.set(id, transport);
    const broadcast = new CausalBroadcast({ transport, members, clock });
    return broadcast.on('value', (value, sender) => void got.push(`${id} got ${String(value)} of ${sender}`));
  };
  return { clock, open, got };
}

describe('CausalBroadcast', () => {
  it('delivers each value to all other members, in causal order', async () => {
    const { clock, open, got } = setup();
    const [a, b] = [open('a'), open('b'), open('c')];
    b.once('value', () => b.send('pong'));
    a.send('ping');
    await clock.run(1000);
    expect(got.filter((line) => line.startsWith('c'))).toEqual(['c got ping of a', 'c got pong of b']);
    expect(got).toContain('a got pong of b');
    expect(got).toHaveLength(4);
  });

  it('delivers earlier values to a member that opens late', async () => {
    const { clock, open, got } = setup();
    open('a').send('early');
    await clock.run(1000);
    open('b');
    await clock.run(1000);
    expect(got).toEqual(['b got early of a']);
  });

  it('emits `resumed` when a member restarts', async () => {
    const { clock, open } = setup();
    const [a, b] = [open('a'), open('b')];
    await clock.run(1000);
    const resumed = new Promise((resolve) => b.once('resumed', resolve));
    await a.close();
    open('a');
    await clock.run(1000);
    expect(await resumed).toBe('a');
  });

  it('delivers new values from a member that restarts right after sending a burst', async () => {
    const { clock, open, got } = setup();
    const [a] = [open('a'), open('b'), open('c')];
    for (let i = 0; i < 50; i++) a.send(i);
    await clock.run(10);
    await a.close();
    open('a').send('anew');
    await clock.run(5000);
    expect(got).toContain('b got anew of a');
  });

  it('delivers a value sent just before `close()`', async () => {
    const { clock, open, got } = setup();
    const [a] = [open('a'), open('b')];
    await clock.run(1000);
    a.send('last words');
    await a.close();
    await clock.run(1000);
    expect(got).toEqual(['b got last words of a']);
  });

  it('throws `closed` from `send()` and `setMembers()` after `close()`', async () => {
    const broadcast = setup().open('a');
    await broadcast.close();
    await broadcast.close();
    for (const call of [() => broadcast.send(1), () => broadcast.setMembers([])])
      expect(call).toThrow(expect.toSatisfy((error) => isQuorateError(error, 'closed')));
  });

  it('validates its options', () => {
    const transport = new MemoryNetwork().transport('a');
    expect(() => new CausalBroadcast({ transport, members: 'abc' })).toThrow(InvalidOptionError);
    expect(() => new CausalBroadcast({ transport, members: ['a b'] })).toThrow(InvalidOptionError);
    expect(() => new CausalBroadcast({ transport, members: [], maxKept: 0 })).toThrow(InvalidOptionError);
  });
});
