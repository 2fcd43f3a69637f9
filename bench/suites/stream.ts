import { builds, compare, Contender, type Workload } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import type { Setup } from '../stream/subject.ts';

/*
 * Records of 128 bytes in one partition, compared with plain clients that store and read the same fields. Every write
 * waits for an fsync, except on NATS, which cannot. In the rows with "equal work", the plain client also builds a record
 * object for each record that it reads, and on Redis it refuses duplicates.
 */

export const defaults = { seconds: 0.15, rounds: 36 };

const program = new URL('../stream/subject.ts', import.meta.url);
const peerContender = (name: Setup) => new Contender(program, name, peer(name));

const APPEND = { load: 'append', perSecond: 10_000, priming: 10 };
const catchUp = (perSecond: number) => ({ load: 'catch up', perSecond });

function compareWith(setup: Setup, client: Contender<Setup>, readsPerSecond: number) {
  return compare(setup, [APPEND, catchUp(readsPerSecond)], [...builds(program, setup), client]);
}

/** Adds a case to the rows of `setup`. */
function withEqualWork(setup: Setup, name: 'ioredis' | 'postgres', workloads: readonly Workload<string>[]) {
  return compare(setup, workloads, [new Contender(program, `${name}, equal work`, `${peer(name)}, equal work`)]);
}

const suite: Suite = () => {
  const jetStream = peerContender('@nats-io/jetstream');
  return [
    ...compareWith('PostgreSQL', peerContender('postgres'), 120_000),
    ...withEqualWork('PostgreSQL', 'postgres', [catchUp(120_000)]),
    ...compareWith('Redis', peerContender('ioredis'), 120_000),
    ...withEqualWork('Redis', 'ioredis', [APPEND, catchUp(120_000)]),
    ...compareWith('JetStream', jetStream, 40_000),
    ...compareWith('embedded', jetStream, 80_000),
  ];
};

export default suite;
