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
  {
    name: 'one slow connect uses up a short time limit',
    suite,
    file: 'traffic/tcp/node/options.ts',
    find: 'Math.min(5000, halfMs)',
    replace: '5000',
  },
  {
    name: 'disposal does not wait for open connections',
    suite,
    file: 'traffic/tcp/node/tcp-proxy.ts',
    find: '[Symbol.asyncDispose]: () => tunnels.close(),',
    replace: '[Symbol.asyncDispose]: async () => void tunnels.close(),',
  },
  {
    name: 'close resets connections at once by default',
    suite,
    file: 'traffic/tcp/node/options.ts',
    find: 'closeTimeoutMs ?? 5000',
    replace: 'closeTimeoutMs ?? 0',
  },
  {
    name: 'a stream that loses its last data looks complete',
    suite: 'test/traffic/tcp/sockets.test.ts',
    file: 'traffic/tcp/node/sockets.ts',
    find: 'socket.writableEnded && socket.writableLength === 0',
    replace: 'socket.writableEnded',
  },
  {
    name: 'a dead peer keeps its connection forever',
    suite: 'test/traffic/tcp/sockets.test.ts',
    file: 'traffic/tcp/node/sockets.ts',
    find: '.setKeepAlive(true, KEEP_ALIVE_MS)',
    replace: '',
  },
  {
    name: 'small writes are delayed',
    suite: 'test/traffic/tcp/sockets.test.ts',
    file: 'traffic/tcp/node/sockets.ts',
    find: '.setNoDelay(true)',
    replace: '',
  },
  {
    name: 'a link-local client has no address',
    suite: 'test/traffic/tcp/sockets.test.ts',
    file: 'traffic/tcp/node/sockets.ts',
    find: "address.split('%', 1)[0]!",
    replace: 'address',
  },
];
