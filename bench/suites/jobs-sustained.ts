import { builds, compare, Contender } from '../compare/contender.ts';
import { SAME_BUILD, type Suite } from '../harness.ts';
import type { Setup } from '../jobs/subject.ts';
import { peer } from '../peers.ts';

/*
 * A minute of adding and handling jobs on PostgreSQL, so that retention, dead rows and autovacuum are part of the rate.
 */

export const defaults = { seconds: 60, rounds: 1 };

const program = new URL('../jobs/subject.ts', import.meta.url);

const suite: Suite = () =>
  compare(
    'PostgreSQL',
    [{ load: 'sustained', perSecond: 1000 }],
    [
      ...builds<Setup>(program, 'PostgreSQL').filter(({ peer }) => peer !== SAME_BUILD),
      new Contender<Setup>(program, 'graphile-worker', peer('graphile-worker')),
    ],
  );

export default suite;
