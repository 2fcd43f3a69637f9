import type { Mutant } from '../../mutants.js';

/** Bugs that inspection pages and probes have had. Each must be found by its suite. */
export const inspectMutants: readonly Mutant[] = [
  {
    name: 'a member without a leader is restarted, until none can be elected',
    suite: 'test/tools/inspect/probes.test.ts',
    file: 'tools/inspect/kinds/log.ts',
    find: '    live: liveUnlessFailed(node),',
    replace:
      "    live() { liveUnlessFailed(node)(); if (node.status().leader === null) throw new Error('no leader'); },",
  },
  {
    name: 'a page of another site reads along by a name that contains ours',
    suite: 'test/tools/inspect/hosts.test.ts',
    file: 'tools/inspect/hosts.ts',
    find: "name.endsWith('.localhost')",
    replace: "name.includes('localhost')",
  },
  {
    name: 'half of the members counts as a majority',
    suite: 'test/tools/inspect/cluster.test.ts',
    file: 'tools/inspect/cluster.ts',
    find: 'well - (Math.floor(voters / 2) + 1)',
    replace: 'well - Math.ceil(voters / 2)',
  },
  {
    name: 'a leader that says that it does not lead any more is still shown as one',
    suite: 'test/tools/inspect/cluster.test.ts',
    file: 'tools/inspect/cluster.ts',
    find: 'itself === undefined || itself.leader === leader ? leader : null',
    replace: 'itself === null ? null : leader',
  },
  {
    name: 'event streams stay open when the inspection is closed',
    suite: 'test/tools/inspect/events.test.ts',
    file: 'tools/inspect/event-streams.ts',
    find: '    for (const end of this.#open) end();',
    replace: '    this.#open.clear();',
  },
  {
    name: 'a command that may have been done is recorded as failed',
    suite: 'test/tools/inspect/commands.test.ts',
    file: 'tools/inspect/commands.ts',
    find: "isQuorateError(error) ? error.outcome : 'unknown'",
    replace: "'failed' as const",
  },
  {
    name: 'pages of the same site at another port give commands',
    suite: 'test/tools/inspect/guard.test.ts',
    file: 'tools/inspect/handler.ts',
    find: "site !== 'none' && site !== 'same-origin'",
    replace: "site === 'cross-site'",
  },
  {
    name: 'a command gets a number above the maximum of its argument',
    suite: 'test/tools/inspect/commands.test.ts',
    file: 'tools/inspect/commands.ts',
    find: 'value >= min && value <= max',
    replace: 'value >= min',
  },
  {
    name: 'a quiet stream gives only one sign of life',
    suite: 'test/tools/inspect/events.test.ts',
    file: 'tools/inspect/event-streams.ts',
    find: 'this.#clock.after(SIGN_OF_LIFE_MS, live)',
    replace: "this.#clock.after(SIGN_OF_LIFE_MS, () => write(':\\n\\n'))",
  },
];
