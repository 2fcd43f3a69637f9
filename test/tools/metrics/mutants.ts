import type { Mutant } from '../../mutants.js';

export const metricsMutants: readonly Mutant[] = [
  {
    name: 'the metrics of a member have series for each of its clients',
    suite: 'test/tools/metrics/collectors.test.ts',
    file: 'tools/metrics/collectors/raft.ts',
    find: '.peers.filter(({ id }) => Object.hasOwn(status.addresses, id))',
    replace: '.peers',
  },
  {
    name: 'removing one collector forgets the others of its kind',
    suite: 'test/tools/metrics/metrics.test.ts',
    file: 'tools/metrics/metrics.ts',
    find: 'if (keys?.delete(key) && keys.size === 0) this.#named.delete(name);',
    replace: 'if (keys?.delete(key)) this.#named.delete(name);',
  },
  {
    name: 'a count expires during a long pause',
    suite: 'test/tools/inspect/transactions.test.ts',
    file: 'tools/metrics/collectors/counting.ts',
    find: 'ageMs > pauseMs',
    replace: 'ageMs > everyMs',
  },
];
