import { builds, compare, Contender, type Work } from '../compare/contender.js';
import type { Suite } from '../harness.js';
import type { LoadName } from '../jobs/loads.js';
import type { Setup } from '../jobs/subject.js';
import { peer } from '../peers.js';

/*
 * Jobs of 128 bytes with empty handlers, 64 at a time. Every write waits for an fsync, and a job is done once its
 * completion is committed. Each contender adds and handles its jobs in one process.
 */

export { SHORT_ROUNDS as defaults } from '../compare/contender.js';

const WORK: Work<LoadName> = { load: 'work', perSecond: 10_000 };
const LATENCY: Work<LoadName> = { load: 'from add to an idle handler', perSecond: 60, unit: 'ms' };
const ALL: readonly Work<LoadName>[] = [
  { load: 'add', perSecond: 3000 },
  { load: 'add, 1,000 in a call', perSecond: 6666 },
  WORK,
  { load: 'from add to done', perSecond: 3000 },
  LATENCY,
];

const program = new URL('../jobs/subject.ts', import.meta.url);
const other = (name: Setup) => new Contender(program, name, peer(name));
const beside = (setup: Setup, works: readonly Work<LoadName>[], ...peers: Contender<Setup>[]) =>
  compare(setup, works, [...builds(program, setup), ...peers]);

const suite: Suite = () => {
  const [bullmq, graphile] = [other('bullmq'), other('graphile-worker')];
  return [
    ...beside('PostgreSQL', ALL, graphile),
    other('pg-boss').caseOf('PostgreSQL', WORK),
    new Contender<Setup>(program, 'PostgreSQL, with prefetch', 'quorate with prefetch: 500').caseOf('PostgreSQL', WORK),
    ...beside('PostgreSQL, ten idle workers', [LATENCY]),
    ...beside('Redis', ALL, bullmq),
    ...beside('embedded', ALL, bullmq),
    ...beside('embedded, one member', [LATENCY], bullmq),
    new Contender<Setup>(program, 'embedded, one member, separate worker', 'quorate with a separate worker').caseOf(
      'embedded, one member',
      LATENCY,
    ),
  ];
};

export default suite;
