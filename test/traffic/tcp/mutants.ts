import type { Mutant } from '../../mutants.js';

const suite = 'test/traffic/tcp/tcp-proxy.test.ts';

/** Usual bugs of TCP proxies. Each must be found by its suite. */
export const tcpMutants: readonly Mutant[] = [
  {
    name: 'a half-close ends both directions',
    suite,
    file: 'traffic/tcp/node/sockets.ts',
    find: 'socket.allowHalfOpen = true;',
    replace: '',
  },
  {
    name: 'a broken stream looks complete',
    suite,
    file: 'traffic/tcp/node/sockets.ts',
    find: 'socket.resetAndDestroy();',
    replace: 'socket.destroy();',
  },
  {
    name: 'a client that only receives counts as idle',
    suite,
    file: 'traffic/tcp/node/tunnel.ts',
    find: "this.#upstream!.on('data', noteActivity);",
    replace: '',
  },
];
