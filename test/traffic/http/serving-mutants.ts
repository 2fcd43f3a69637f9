import type { Mutant } from '../../support/mutants.ts';

const closing = 'test/traffic/http/graceful-server.test.ts';

/** Bugs that adapters and shutdowns of `node:http` have had. Each must be found by its suite. */
export const servingMutants: readonly Mutant[] = [
  {
    name: 'the handler sees a different path than the proxy in front of it',
    suite: 'test/traffic/http/fetch-listener.test.ts',
    file: 'traffic/http/node/fetch-request.ts',
    find: "CHANGED_BY_URL.test(path.split('?', 1)[0]!)",
    replace: "CHANGED_BY_URL.test('')",
  },
  {
    name: "Express 4's placeholder is mistaken for the body",
    suite: 'test/traffic/http/fetch-listener-bodies.test.ts',
    file: 'traffic/http/node/parsed-body.ts',
    find: 'isPlaceholder ? undefined : text',
    replace: 'text',
  },
  {
    name: 'a keep-alive connection is closed as a request arrives on it',
    suite: closing,
    file: 'traffic/http/node/graceful-server.ts',
    find: 'server.closeIdleConnections = () => {};',
    replace: '',
  },
  {
    name: 'a connection is closed while its answer is still being sent',
    suite: 'test/traffic/http/graceful-server.system.test.ts',
    file: 'traffic/http/node/graceful-server.ts',
    find: '({ writableEnded }) => writableEnded',
    replace: '() => false',
  },
];
