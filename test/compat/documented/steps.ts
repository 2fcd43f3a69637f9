import type { Steps } from './apply-steps.ts';

/**
 * The edits that the last release's programs need. Each key is the title of an upgrade step in the changelog's table.
 * An edit does only what that step tells users to do, and may change a `// =>` comment if the step says that the result
 * changes.
 */
export const STEPS: Steps = {
  'Delete removed options': [
    { programs: ['guide/databases#1', 'examples/transaction#9'], replace: ', { strict: true }', by: '' },
    { programs: ['examples/transaction#11'], replace: ', formatId: 1', by: '' },
    { programs: ['guide/app-testing#1'], replace: ', sqlFaults: true', by: '' },
    { programs: ['guide/transactions#1'], replace: /^.*pauseOnBug.*\n/gm, by: '' },
    { programs: ['guide/balancer#2'], replace: ', { drawByWeight: true }', by: '' },
    { programs: ['guide/balancer#7'], replace: ', shuffle: true', by: '' },
    { programs: ['guide/cache#2'], replace: /^.*staleIfTimeout.*\n/gm, by: '' },
    { programs: ['guide/hosting-a-core#3'], replace: 'flowControl: true, ordered', by: 'ordered' },
    { programs: ['guide/http#6'], replace: ', waitWhenFull: true', by: '' },
    { programs: ['guide/locks#4'], replace: ', stopsFirst: true', by: '' },
    { programs: ['guide/quorum#3'], replace: ', loopback: true', by: '' },
    { programs: ['guide/requests#2', 'guide/tutorials/sharded-service'], replace: /loopback: true,\s+/g, by: '' },
  ],
  'Pass a `budget` to `Retry`': [
    {
      programs: ['guide/resilience#3'],
      replace: 'idempotent: true })',
      by: 'idempotent: true, budget: new RetryBudget() })',
    },
  ],
  'Give `idempotencyKeys` a `store` and an `owner`': [
    { programs: ['examples/rpc#9'], replace: /^/g, by: "import { memoryStore } from 'quorate/coordination';\n" },
    {
      programs: ['examples/rpc#9'],
      replace: 'idempotencyKeys()',
      by: "idempotencyKeys({ store: memoryStore(), owner: () => 'ann' })",
    },
  ],
  'Give a mounted status page a `token`': [
    {
      programs: [
        'examples/inspect#1',
        'examples/inspect#3',
        'examples/inspect-node#2',
        'examples/inspect-node#3',
        'examples/inspect-node#4',
      ],
      replace: /(= inspect\(.*\})\);/g,
      by: '$1, { token: false });',
    },
  ],
  'Delete `multiStep`': [
    { programs: ['guide/errors#2', 'guide/tutorials/sharded-service'], replace: /multiStep: true,?\s+/g, by: '' },
  ],
  'Delete `parseOutput` and `exact`': [
    {
      programs: [
        'examples/metrics#15',
        'examples/metrics#34',
        'examples/rpc-grpc#1',
        'examples/rpc-grpc#2',
        'examples/rpc-http#1',
        'examples/rpc-http#2',
        'examples/rpc-http#4',
        'examples/rpc#1',
        'examples/rpc#2',
        'examples/rpc#3',
        'examples/rpc#4',
        'examples/rpc#5',
        'examples/rpc#6',
        'examples/rpc#7',
        'examples/rpc#8',
        'examples/rpc#9',
        'examples/rpc#10',
        'examples/rpc#11',
        'examples/rpc#12',
        'examples/rpc#13',
        'examples/rpc#14',
        'examples/rpc#15',
        'examples/shards#2',
        'guide/connect#1',
        'guide/connect#3',
        'guide/idempotency#1',
        'guide/rpc-reference#1',
        'guide/rpc-reference#3',
        'guide/rpc#1',
        'guide/rpc#6',
        'guide/rpc#8',
        'guide/rpc#10',
        'guide/shards#3',
      ],
      replace: /,\s*\{ parseOutput: 'server' \}/g,
      by: '',
    },
  ],
  'Pass equal weights for equal shares': [{ programs: ['guide/balancer#2'], replace: '// => 0', by: '// => 10' }],
  'Give `JumpHash` names that sort last': [{ programs: ['guide/hashing#4'], replace: /^.*=> 80 %\n/gm, by: '' }],
};
