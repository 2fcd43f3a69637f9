import type { Mutant } from '../../../mutants.js';

const conformance = 'test/services/jobs/embedded/conformance.test.ts';
const state = 'test/services/jobs/embedded/state.test.ts';
const cluster = 'test/services/jobs/embedded/cluster.';

/** Bugs by which the embedded engine runs a job out of turn, takes a former worker's word, or fills its memory. */
export const embeddedJobsMutants: readonly Mutant[] = [
  {
    name: 'takes the result of a former worker',
    suite: conformance,
    file: 'services/jobs/embedded/state.ts',
    find: 'row?.claim !== settlement.claim',
    replace: 'row === undefined',
  },
  {
    name: 'starts a job while another of its key runs',
    suite: state,
    file: 'services/jobs/embedded/write.ts',
    find: '(state.started.get(line) ?? 0) <',
    replace: '(state.started.get(line) ?? 0) <=',
  },
  {
    name: 'keeps the counts of keys that have no jobs',
    suite: state,
    file: 'services/jobs/embedded/write.ts',
    find: 'if (sum === 0) counts.delete(key);',
    replace: 'if (sum < 0) counts.delete(key);',
  },
  {
    name: 'returns more jobs from a command than a result may have',
    suite: 'test/services/jobs/embedded/cluster.system.test.ts',
    file: 'services/jobs/embedded/state.ts',
    find: 'MOST_RESULT_BYTES = 16_000',
    replace: 'MOST_RESULT_BYTES = 17_000',
  },
  {
    name: 'removes the newest done job to make room',
    suite: state,
    file: 'services/jobs/embedded/room.ts',
    find: 'a.order < b.order',
    replace: 'a.order > b.order',
  },
  {
    name: 'puts a cancelled parent back into its line when its last child ends',
    suite: state,
    file: 'services/jobs/embedded/write.ts',
    find: ' || !isOpen(parent)',
    replace: '',
  },
  {
    name: 'wakes workers before a change is committed',
    suite: cluster,
    file: 'services/jobs/embedded/state.ts',
    find: "['queues', 'forgotten']",
    replace: "['forgotten']",
  },
  {
    name: 'wakes all workers after each exchange',
    suite: 'test/services/jobs/embedded/engine.test.ts',
    file: 'services/jobs/embedded/write.ts',
    find: 'running < tallyOf',
    replace: 'running <= tallyOf',
  },
  {
    name: 'gives jobs away as soon as an outage is over',
    suite: cluster,
    file: 'services/jobs/embedded/claim.ts',
    find: 'GRACE_MS = 2500',
    replace: 'GRACE_MS = 0',
  },
];
