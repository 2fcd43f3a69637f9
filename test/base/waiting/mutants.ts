import type { Mutant } from '../../mutants.js';

/** Ways in which a wait forgets one of its duties, or a failure goes unheard. */
export const waitingMutants: readonly Mutant[] = [
  {
    name: 'gives up before it has read what arrived',
    suite: 'test/base/waiting/limit.test.ts',
    file: 'base/waiting/limit.ts',
    find: 'onDeadline(clock, timeoutMs,',
    replace: 'clock.after(timeoutMs,',
  },
  {
    name: 'lets the process end during a wait',
    suite: 'test/base/waiting/limit.test.ts',
    file: 'base/waiting/limit.ts',
    find: 'limit.letsProcessEnd === true ? undefined : holdProcess(clock)',
    replace: 'undefined as Cancel | undefined',
  },
  {
    name: 'does not cancel what it gave up',
    suite: 'test/base/waiting/limit.test.ts',
    file: 'base/waiting/limit.ts',
    find: 'controller.abort(reason);',
    replace: '',
  },
  {
    name: 'forgets the last error',
    suite: 'test/base/waiting/limit.test.ts',
    file: 'base/waiting/limit.ts',
    find: 'cause: last.error',
    replace: 'cause: undefined',
  },
  {
    name: 'retries in step with other clients',
    suite: 'test/base/waiting/back-off.test.ts',
    file: 'base/waiting/back-off.ts',
    find: '(1 + random())',
    replace: '2',
  },
  {
    name: 'lets the process end between attempts',
    suite: 'test/base/waiting/back-off.test.ts',
    file: 'base/waiting/back-off.ts',
    find: 'await pause(clock,',
    replace: 'await pauseInBackground(clock,',
  },
  {
    name: 'repeats after a final error',
    suite: 'test/base/waiting/back-off.test.ts',
    file: 'base/waiting/back-off.ts',
    find: 'if (!mayRetry(error, failures)) throw error;',
    replace: '',
  },
  {
    name: 'loses a wake that came during work',
    suite: 'test/base/waiting/pause.test.ts',
    file: 'base/waiting/pause.ts',
    find: 'this.#isWoken = true;',
    replace: 'this.#isWoken = false;',
  },
  {
    name: 'repeats an equal list',
    suite: 'test/base/waiting/feed.test.ts',
    file: 'base/waiting/feed.ts',
    find: 'this.#read = text;',
    replace: '',
  },
  {
    name: 'warns of a kind only once',
    suite: 'test/base/core/report.test.ts',
    file: 'base/core/report.ts',
    find: 'onceInAWhile(AGAIN_MS)',
    replace: 'onceInAWhile(Infinity)',
  },
  {
    name: 'opens a port without a secret that is misspelt',
    suite: 'test/base/core/option-keys.test.ts',
    file: 'base/core/options.ts',
    find: 'if (missed !== undefined) throw',
    replace: 'if (missed === null) throw',
  },
];
