import { builds, compare, Contender } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import type { Setup } from '../stream/subject.ts';

/*
 * Records of 128 bytes in one partition, compared with plain clients that store and read the same fields. Every write
 * waits for an fsync, except on NATS, which cannot.
 */

export const defaults = { seconds: 0.15, rounds: 36 };

const program = new URL('../stream/subject.ts', import.meta.url);
const peerContender = (name: Setup) => new Contender(program, name, peer(name));

function compareWith(setup: Setup, client: Contender<Setup>, readsPerSecond: number) {
  const workloads = [
    { load: 'append', perSecond: 10_000, priming: 10 },
    { load: 'catch up', perSecond: readsPerSecond },
  ];
  return compare(setup, workloads, [...builds(program, setup), client]);
}

const suite: Suite = () => {
  const jetStream = peerContender('@nats-io/jetstream');
  return [
    ...compareWith('PostgreSQL', peerContender('postgres'), 120_000),
    ...compareWith('Redis', peerContender('ioredis'), 120_000),
    ...compareWith('JetStream', jetStream, 40_000),
    ...compareWith('embedded', jetStream, 80_000),
  ];
};

export default suite;
