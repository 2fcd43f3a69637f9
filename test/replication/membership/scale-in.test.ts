import { expect, it, onTestFinished } from 'vitest';
import { Membership, type MembershipOptions } from 'quorate/membership';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

/** All but three of 30 members leave at once. */
async function scaleIn(options: Partial<MembershipOptions>, waitMs: number) {
  const [clock, network] = [new VirtualClock(), new MemoryNetwork()];
  const all = Array.from({ length: 30 }, (_, n) => {
    const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: n + 1 };
    const member = new Membership({ transport: network.transport(`m${n}`), gpid, clock, seed: n + 1, ...options });
    onTestFinished(() => member.close());
    return member;
  });
  await Promise.all([...all.map((member) => member.join(['m0', 'm1'])), clock.run(20_000)]);
  let closed = 0;
  for (const member of all.splice(3)) void member.leave().then(() => (closed++, member.close()));
  await clock.run(waitMs);
  return { all, closed };
}

it('members that leave simultaneously finish closing promptly despite a large gossip backlog', async () => {
  expect((await scaleIn({ metadata: { large: 'x'.repeat(480) }, retransmitMultiplier: 8 }, 5500)).closed).toBe(27);
});

it('every member sees all departures when most of a group leaves at once', async () => {
  const { all } = await scaleIn({}, 5000);
  for (const member of all) expect(member.members().filter(({ state }) => state !== 'left')).toHaveLength(3);
});
