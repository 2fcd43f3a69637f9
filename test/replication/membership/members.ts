import { once } from 'node:events';
import { onTestFinished } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { Membership, type MembershipOptions } from '../../../src/entries/membership.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

let started = 0;

/** Creates a member that gossips quickly and is closed after the test. */
export function member(network: MemoryNetwork, name: string, options: Partial<MembershipOptions> = {}): Membership {
  const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1_700_000_000_000_000, pid: ++started };
  const membership = new Membership({ transport: network.transport(name), gpid, gossipIntervalMs: 5, ...options });
  onTestFinished(() => membership.close());
  return membership;
}

/** Creates members, and waits until they all know each other. */
export async function groupOf(...names: string[]): Promise<Membership[]> {
  const network = new MemoryNetwork({ codec: messagePackCodec() });
  const members = names.map((name) => member(network, name));
  for (const one of members) await one.join([names[0]!]);
  while (members.some((one) => one.members().length < names.length))
    await Promise.race(members.map((one) => once(one, 'joined')));
  return members;
}
