import type { Mutant } from '../../mutants.js';

/** Bugs that the tools for tests have had, or might. Each must be found by its suite. */
export const testingMutants: readonly Mutant[] = [
  {
    name: 'a virtual clock moves by what is no number',
    suite: 'test/tools/testing/virtual-clock.test.ts',
    file: 'tools/testing/virtual-clock.ts',
    find: "const end = this.#now + checkNumber('ms', ms, DURATION);\n    this.#endTurn",
    replace: 'const end = this.#now + ms;\n    this.#endTurn',
  },
  {
    name: 'a timer without a time keeps all others from firing',
    suite: 'test/tools/testing/virtual-clock.test.ts',
    file: 'tools/testing/virtual-clock.ts',
    find: "checkDelay('ms', ms)",
    replace: 'ms',
  },
  {
    name: 'the virtual time goes back when a timer has moved it',
    suite: 'test/tools/testing/virtual-clock.test.ts',
    file: 'tools/testing/virtual-clock.ts',
    find: 'this.#now = Math.max(this.#now, end); // a',
    replace: 'this.#now = end; // a',
  },
  {
    name: 'the time of a simulation goes back for a negative delay',
    suite: 'test/tools/testing/simulation/settings.test.ts',
    file: 'tools/testing/simulation/simulation.ts',
    find: "Math.max(checkDelay('ms', ms), 0)",
    replace: "checkDelay('ms', ms)",
  },
  {
    name: 'a search looks at the clock every few thousand states, however long they take',
    suite: 'test/tools/testing/explorer/time.test.ts',
    file: 'tools/testing/explorer/budget.ts',
    find: '#period = 1;',
    replace: '#period = 4096;',
  },
  {
    name: 'orders of parts are tried for as long as there are any',
    suite: 'test/tools/testing/explorer/time.test.ts',
    file: 'tools/testing/explorer/symmetry.ts',
    find: '    if (!goOn()) return false;\n',
    replace: '',
  },
  {
    name: 'parts that are the same are tried in all orders',
    suite: 'test/tools/testing/explorer/time.test.ts',
    file: 'tools/testing/explorer/symmetry.ts',
    find: '    if (hasTwin(parts, twins, from, other)) continue;\n',
    replace: '',
  },
  {
    name: 'a property holds that there was no time to check',
    suite: 'test/tools/testing/explorer/time.test.ts',
    file: 'tools/testing/explorer/explore.ts',
    find: 'if (this.#budget.stopped !== null) return',
    replace: 'if (this.#budget.stopped === undefined) return',
  },
  {
    name: 'a history that is written in another way than the model wants is a violation',
    suite: 'test/tools/testing/linearizability/models.test.ts',
    file: 'tools/testing/linearizability/check.ts',
    find: '  if (mistake === null) return;\n',
    replace: '  if (mistake !== undefined) return;\n',
  },
  {
    name: 'an enqueue that returned null counts as a dequeue that found nothing',
    suite: 'test/tools/testing/linearizability/models.test.ts',
    file: 'tools/testing/linearizability/queue.ts',
    find: "op === 'dequeue' && output === null",
    replace: "op !== '' && output === null",
  },
  {
    name: 'a message of a machine leaves before what its step wrote',
    suite: 'test/base/core/base-machine.test.ts',
    file: 'base/core/base-machine.ts',
    find: 'const written = (this.#state.writeCount! += writes.length);',
    replace: 'const written = this.#state.writeCount!;\n    this.#state.writeCount! += writes.length;',
  },
  {
    name: 'a conformance case waits for ever',
    suite: 'test/tools/testing/conformance/bounds.test.ts',
    file: 'tools/testing/conformance/case.ts',
    find: '{ clock: systemClock, timeoutMs }',
    replace: '{ clock: systemClock }',
  },
];
