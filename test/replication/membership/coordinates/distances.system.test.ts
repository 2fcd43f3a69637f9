import { expect, it } from 'vitest';
import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { Distances, Membership } from '../../../../src/entries/membership.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';

it('members estimate round-trip times from their pings', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock, latencyMs: 20, codec: messagePackCodec() });
  const names = ['a', 'b', 'c'];
  const members = names.map((name, seed) => {
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: seed + 1 };
    return new Membership({ transport: network.transport(name), gpid, clock, seed });
  });
  const [a] = members.map((member, seed) => new Distances(member, seededRandom(seed)));
  expect(a!.to('b')).toBeUndefined();
  for (const member of members) void member.join(names);
  await clock.run(120_000);
  expect(a!.to('b')).toBeGreaterThan(34); // two times 20 ms
  expect(a!.to('b')).toBeLessThan(46);
  expect(a!.between('b', 'c')).toBeGreaterThan(34);
  expect(a!.between('b', 'd')).toBeUndefined();
  await Promise.all(members.map((member) => member.close()));
});
