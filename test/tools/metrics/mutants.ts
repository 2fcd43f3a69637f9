import type { Mutant } from '../../mutants.js';

export const metricsMutants: readonly Mutant[] = [
  {
    name: 'the metrics of a member have series for each of its clients',
    suite: 'test/tools/metrics/collectors.test.ts',
    file: 'tools/metrics/collectors/raft.ts',
    find: '.peers.filter(({ id }) => Object.hasOwn(status.addresses, id))',
    replace: '.peers',
  },
];
