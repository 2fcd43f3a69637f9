import type { Mutant } from '../../mutants.js';

const inLoop = (name: string, find: string, replace: string, file = 'list-watch.ts'): Mutant => ({
  name,
  suite: 'test/traffic/kubernetes/list-watch.test.ts',
  file: `traffic/kubernetes/${file}`,
  find,
  replace,
});

/** Bugs that clients of the Kubernetes API have had, or might. Each must be found by its suite. */
export const endpointSliceMutants: readonly Mutant[] = [
  inLoop('an expired version is watched again', "['unreachable', ", "['compacted', 'unreachable', "),
  inLoop(
    'a bookmark does not advance the version',
    'known.version = version;',
    "if (type !== 'BOOKMARK') known.version = version;",
  ),
  inLoop(
    'a watch that ends at once is a success, which makes a storm',
    'if (isStable()) this.#rounds = 0;',
    'this.#rounds = 0;',
  ),
  inLoop('a watch that ends at once is not reported', 'if (isStable()) return;', 'return;'),
  inLoop('lists and expired watches alternate without a back-off', 'resumes && isQuorateError', 'isQuorateError'),
  inLoop('a version from the future is watched for ever', 'events === 0', 'false'),
  inLoop('only the first page of a list is read', "typeof next !== 'string' || next === ''", 'true'),
  inLoop('Retry-After is ignored', 'askedMs + backOffMs', 'backOffMs'),
  inLoop('the server is trusted to end a watch', 'seconds * 1000 + timeoutMs', 'Infinity', 'client.ts'),
  inLoop(
    'a refused token is not read again',
    'connection.credentials(true)',
    'connection.credentials(false)',
    'client.ts',
  ),
];
