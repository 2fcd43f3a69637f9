import { expect, it } from 'vitest';
import { CausalBroadcast } from 'quorate/clock/broadcast';
import { seededRandom } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';
import { FIRST_SEED } from '../support/budget.ts';

const MEMBERS = ['a', 'b', 'c'];
const [TICK_MS, MAX_KEPT] = [20, 100];

/** A value, with the last number that its sender had delivered from each member. */
interface Value {
  readonly from: string;
  readonly number: number;
  readonly after: Readonly<Record<string, number>>;
  readonly sentAt: number;
}

/** Three members that each send 50 values a second. A cut of more than two seconds outlasts what they keep. */
function openGroup() {
  const clock = new VirtualClock(0, 1.8e12);
  const network = new MemoryNetwork({ clock, latencyMs: 2 });
  const [sent, inversions] = [{ count: 0 }, [] as string[]];
  function join(id: string) {
    const transport = network.transport(id);
    const node = new CausalBroadcast({ transport, clock, members: MEMBERS, maxKept: MAX_KEPT, onError() {} });
    const member = { node, transport, last: {} as Record<string, number>, delays: [] as number[] };
    const causes: Record<string, number> = {};
    node.on('value', (value) => {
      const { from, number, after, sentAt } = value as Value;
      if (number <= Math.max(member.last[from] ?? 0, causes[from] ?? 0)) inversions.push(`${id} got ${from} ${number}`);
      for (const cause in after) causes[cause] = Math.max(causes[cause] ?? 0, after[cause]!);
      member.last[from] = number;
      member.delays.push(clock.now() - sentAt);
    });
    return member;
  }
  const members = new Map(MEMBERS.map((id) => [id, join(id)]));
  async function sendFor(ms: number) {
    for (let passed = 0; passed < ms; passed += TICK_MS) {
      for (const [from, { node, last }] of members)
        node.send({ from, number: ++sent.count, after: { ...last }, sentAt: clock.now() });
      await clock.run(TICK_MS);
    }
  }
  async function crash(id: string, downMs: number) {
    await members.get(id)!.transport.close();
    members.delete(id);
    await sendFor(downMs);
    members.set(id, join(id));
  }
  return { clock, network, members, inversions, sendFor, crash };
}

it.each([0, 1, 2, 3])(
  'causal broadcast under sustained traffic recovers from cuts and crashes (seed +%i)',
  async (n) => {
    const random = seededRandom(FIRST_SEED + n);
    const { clock, network, members, inversions, sendFor, crash } = openGroup();
    await clock.run(1000);
    for (let fault = 0; fault < 3; fault++) {
      const [victim, other, third] = MEMBERS.toSorted(() => random() - 0.5) as [string, string, string];
      const [kind, ms] = [random(), 1000 + random() * 7000];
      if (kind < 0.3) await crash(victim, ms);
      else {
        for (const peer of kind < 0.6 ? [other] : [other, third]) network.disconnect(victim, peer);
        await sendFor(ms);
        for (const peer of [other, third]) network.connect(victim, peer);
      }
      await sendFor(12_000);
      for (const { delays } of members.values()) delays.length = 0;
      await sendFor(1000);
      for (const { delays } of members.values()) expect([delays.length, Math.max(...delays)]).toEqual([100, 2]);
    }
    expect(inversions).toEqual([]);
  },
);
