import { builds, compare, Contender, type Workload } from '../compare/contender.ts';
import type { Suite } from '../harness.ts';
import type { LoadName } from '../jobs/loads.ts';
import type { Setup } from '../jobs/subject.ts';
import { peer } from '../peers.ts';

/*
 * Jobs of 128 bytes with empty handlers, 64 at a time. Every write waits for an fsync, and a job is done once its
 * completion is committed. Each contender adds and handles its jobs in one process.
 */

export { SHORT_ROUNDS as defaults } from '../compare/contender.ts';

const WORK: Workload<LoadName> = { load: 'work', perSecond: 10_000 };
const LATENCY: Workload<LoadName> = { load: 'from add to an idle handler', perSecond: 60, unit: 'ms' };
const ALL: readonly Workload<LoadName>[] = [
  // A round is only a few batches for us, and hundreds of requests for a peer, whose code is thus optimized sooner.
  { load: 'add', perSecond: 3000, priming: 10 },
  { load: 'add, 1,000 in a call', perSecond: 6666 },
  WORK,
  { load: 'from add to done', perSecond: 3000 },
  LATENCY,
];

const program = new URL('../jobs/subject.ts', import.meta.url);
const peerContender = (name: Setup) => new Contender(program, name, peer(name));
const compareWith = (setup: Setup, workloads: readonly Workload<LoadName>[], ...peers: Contender<Setup>[]) =>
  compare(setup, workloads, [...builds(program, setup), ...peers]);

const suite: Suite = () => {
  const [bullmq, graphile] = [peerContender('bullmq'), peerContender('graphile-worker')];
  return [
    ...compareWith('PostgreSQL', ALL, graphile),
    new Contender<Setup>(program, 'graphile-worker, defaults', `${peer('graphile-worker')} with defaults`).caseOf(
      'PostgreSQL',
      WORK,
    ),
    peerContender('pg-boss').caseOf('PostgreSQL', WORK),
    new Contender<Setup>(program, 'PostgreSQL, with prefetch', 'quorate with prefetch: 500').caseOf('PostgreSQL', WORK),
    ...compareWith('PostgreSQL, ten idle workers', [LATENCY]),
    ...compareWith('Redis', ALL, bullmq),
    ...compareWith('embedded', ALL, bullmq),
    ...compareWith('embedded, one member', [LATENCY], bullmq),
    new Contender<Setup>(program, 'embedded, one member, separate worker', 'quorate with a separate worker').caseOf(
      'embedded, one member',
      LATENCY,
    ),
  ];
};

export default suite;
