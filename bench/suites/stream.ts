import { builds, compare, Contender } from '../compare/contender.js';
import type { Suite } from '../harness.js';
import { peer } from '../peers.js';
import type { Setup } from '../stream/subject.js';

/*
 * Records of 128 bytes in one partition, compared with plain clients that store and read the same fields. Every write
 * waits for an fsync, except on NATS, which cannot.
 */

export const defaults = { seconds: 0.15, rounds: 36 };

const program = new URL('../stream/subject.ts', import.meta.url);
const other = (name: Setup) => new Contender(program, name, peer(name));

function beside(setup: Setup, client: Contender<Setup>, readsPerSecond: number) {
  const works = [
    { load: 'append', perSecond: 10_000, priming: 10 },
    { load: 'catch up', perSecond: readsPerSecond },
  ];
  return compare(setup, works, [...builds(program, setup), client]);
}

const suite: Suite = () => {
  const jetStream = other('@nats-io/jetstream');
  return [
    ...beside('PostgreSQL', other('postgres'), 120_000),
    ...beside('Redis', other('ioredis'), 120_000),
    ...beside('JetStream', jetStream, 40_000),
    ...beside('embedded', jetStream, 80_000),
  ];
};

export default suite;
