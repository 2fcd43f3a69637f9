import { FleetCache, type FleetCacheOptions } from 'quorate/cache/fleet';
import { HashRing } from 'quorate/hashing';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

export const ids = ['a', 'b', 'c'];

export const keyOwnedBy = (owner: string, members = ids): string => {
  const ring = new HashRing(members);
  return Array.from({ length: 1000 }, (_, i) => `key:${i}`).find((key) => ring.get(key) === owner)!;
};

/** Three members on virtual time, which load from one source. */
export function setUp(options: Partial<FleetCacheOptions<string>> = {}) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork();
  const loads: string[] = [];
  const errors: unknown[] = [];
  const source = { value: 'old' as string | undefined };
  const open = (id: string, more: Partial<FleetCacheOptions<string>> = {}): FleetCache<string> =>
    new FleetCache({
      ttlMs: Infinity,
      transport: network.transport(id),
      members: ids,
      clock,
      load: (key) => {
        loads.push(`${id} ${key}`);
        return source.value;
      },
      onError: (error) => errors.push(error),
      ...options,
      ...more,
    });
  const [a, b, c] = ids.map((id) => open(id)) as [FleetCache<string>, FleetCache<string>, FleetCache<string>];
  return { clock, network, loads, errors, source, open, a, b, c };
}
