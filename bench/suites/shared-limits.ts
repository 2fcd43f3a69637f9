import { builds, compare, Contender } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import type { Setup } from '../shared-limits/subject.ts';

/*
 * Distributed rate limiters, with one key and with 10,000. Both libraries use the same kind of client. All calls are
 * allowed, so each must reach the server. PostgreSQL has fsync on.
 */

export { SHORT_ROUNDS as defaults } from '../compare/contender.ts';

const program = new URL('../shared-limits/subject.ts', import.meta.url);

function casesOn(server: 'Redis' | 'PostgreSQL', sequentialRate: number, concurrentRate: number) {
  const workloads = [
    // The concurrent loads warm up only the peer's path for a single call, because ours sends them in batches.
    { load: 'many keys, 1 at a time', perSecond: sequentialRate, priming: Math.ceil(20_000 / sequentialRate) },
    { load: 'one key, 64 at a time', perSecond: concurrentRate },
    { load: 'many keys, 64 at a time', perSecond: concurrentRate },
  ];
  const theirs = new Contender<Setup>(program, `peer on ${server}`, peer('rate-limiter-flexible'));
  return compare(server, workloads, [...builds<Setup>(program, server), theirs]);
}

const suite: Suite = () => [...casesOn('Redis', 10_000, 50_000), ...casesOn('PostgreSQL', 1000, 5000)];

export default suite;
