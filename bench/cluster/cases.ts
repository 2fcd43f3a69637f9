import type { Case } from '../harness.js';
import type { Load } from './client.js';
import type { LoadOptions } from './cluster.js';

/** How many clients put at a time: a measurement each. */
export const CLIENTS = [1, 16, 64, 256];
const CONNECTIONS = 8;
const VALUE_BYTES = 128;

/** Each load first runs for so many rounds that do not count: four processes on two cores take seconds to compile their code. */
const WARM_UP_ROUNDS = 3;

/** What clients do, and what the cases of it are called. */
const names = { put: '', lock: 'lock and unlock, ' };

/** A cluster that can be put under load. */
export interface Subject {
  load(options: LoadOptions): Promise<Load>;
  stop(): Promise<void>;
}

/**
 * Three cases of one load: it runs for the first, and the others tell what it took.
 *
 * @param peer - the name of what ours is compared to; `null` for ours
 * @param does - what the clients do
 */
export function casesOf(
  clients: number,
  subject: Subject,
  peer: string | null,
  does: NonNullable<LoadOptions['does']> = 'put',
): Case[] {
  let last: Load | null = null;
  const name = `${names[does]}${clients} clients`;
  const common = peer === null ? {} : { peer };
  const measure = async (seconds: number): Promise<number> => {
    const connections = Math.min(CONNECTIONS, clients);
    const load = { does, clients, connections, valueBytes: VALUE_BYTES };
    if (last === null) await subject.load({ ...load, seconds: WARM_UP_ROUNDS * seconds });
    last = await subject.load({ ...load, seconds });
    return last.opsPerSecond;
  };
  return [
    { ...common, name, unit: 'ops/s', measure },
    { ...common, name: `${name}, p50`, unit: 'ms', measure: () => last!.p50Ms },
    { ...common, name: `${name}, p99`, unit: 'ms', measure: () => last!.p99Ms },
  ];
}
