import type { Mutant } from '../../mutants.js';

const [plan, shards, calls] = ['plan', 'shards', 'calls'].map((name) => `test/services/shards/${name}.test.ts`) as [
  string,
  string,
  string,
  string,
];

/** Bugs of shard ownership, and of calls to owners. */
export const shardsMutants: readonly Mutant[] = [
  {
    name: 'a failing member gets healthy shards in exchange for those that it declines',
    suite: 'test/services/shards/preferences.test.ts',
    file: 'services/shards/plan.ts',
    find: 'declining[shard]![0] ?? owner',
    replace: 'owner',
  },
  {
    name: 'members that have seen different steps plan differently',
    suite: plan,
    file: 'services/shards/plan.ts',
    find: 'Number(counts.get(b)! > share) - Number(counts.get(a)! > share)',
    replace: 'counts.get(b)! - counts.get(a)!',
  },
  {
    name: 'a larger share is taken from a member that has one',
    suite: plan,
    file: 'services/shards/plan.ts',
    find: 'Number(counts.get(b)! > share) - Number(counts.get(a)! > share)',
    replace: '0',
  },
  {
    name: 'a shard is taken from its owner',
    suite: shards,
    file: 'services/shards/term.ts',
    find: 'session: this.#session, ifRevision }',
    replace: 'session: this.#session }',
  },
  {
    name: 'a late delete removes the key of the next owner',
    suite: shards,
    file: 'services/shards/term.ts',
    find: ', { ifRevision: owner.token });',
    replace: ');',
  },
  {
    name: 'a key that was given back is used',
    suite: shards,
    file: 'services/shards/term.ts',
    find: '    this.#spentTokens.set(shard, owner.token);',
    replace: '    if (isDue) this.#spentTokens.set(shard, owner.token);',
  },
  {
    name: 'a deleted key goes unnoticed',
    suite: shards,
    file: 'services/shards/term.ts',
    find: '        this.#dropLost();\n',
    replace: '',
  },
  {
    name: 'a member goes on under another count',
    suite: shards,
    file: 'services/shards/term.ts',
    find: '    requireLayout(rules, view.layout);\n',
    replace: '',
  },
  {
    name: 'work goes on without its session',
    suite: shards,
    file: 'services/shards/holding.ts',
    find: '() => this.lose(session.signal.reason)',
    replace: '() => {}',
  },
  {
    name: 'a frozen owner does not look at the clock',
    suite: shards,
    file: 'services/shards/holding.ts',
    find: '      session.requireValid();\n',
    replace: '',
  },
  {
    name: 'a handover does not wait for calls',
    suite: calls,
    file: 'services/shards/holding.ts',
    find: 'return this.#counted(async () => {',
    replace: 'return Promise.resolve().then(async () => {',
  },
  {
    name: 'an owner answers after it lost the shard',
    suite: calls,
    file: 'services/shards/holding.ts',
    find: '        this.owned.requireValid();\n        return result;',
    replace: '        return result;',
  },
  {
    name: 'processes with the same random numbers are one member',
    suite: shards,
    file: 'services/shards/shards.ts',
    find: '.${checkName(session.id)}',
    replace: '',
  },
  {
    name: 'a process redirects to itself',
    suite: shards,
    file: 'services/shards/shards.ts',
    find: 'leadsHere && !isLocal ?',
    replace: 'false ?',
  },
  {
    name: 'a cut call is sent again',
    suite: calls,
    file: 'services/shards/client.ts',
    find: 'call.idempotent && doubtful',
    replace: 'doubtful',
  },
  {
    name: 'a call that had an effect is said to have failed',
    suite: calls,
    file: 'services/shards/client.ts',
    find: 'throw doubtful > 0 &&',
    replace: 'throw false &&',
  },
];
