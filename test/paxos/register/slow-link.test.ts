import { RegisterNode } from 'quorate/paxos';
import { MemoryJournal } from 'quorate/storage/memory';
import { VirtualClock } from 'quorate/testing';
import { expect, it } from 'vitest';
import { StressNetwork } from '../../stress/network.ts';

it('a node recovers at about the speed of its link if a page takes longer than repeatMs', async () => {
  const clock = new VirtualClock();
  const network = new StressNetwork(clock, {}, 1);
  const options = { clock, seed: 1, members: { a: null, b: null }, changes: { fill: () => new Uint8Array(60_000) } };
  const open = (id: string) =>
    RegisterNode.open({ ...options, transport: network.connect(id), journal: new MemoryJournal() });
  await using a = await open('a');
  const lost = await open('b');
  await Promise.all([...Array.from({ length: 24 }, (_, key) => a.change(`${key}`, 'fill')), clock.run(2000)]);
  await lost.close();
  network.conditions = { mbitPerSecond: 5 };
  await using b = await open('b');
  await clock.run(5000);
  expect(b.status()).toMatchObject({ admitted: true, registers: 24 });
});
