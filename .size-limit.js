import { entries, optionalPackages } from './scripts/entries.js';

// These limits are alarms, each about a tenth above the size when it was set. All other sizes are only printed.

/**
 * Entry points that are often bundled for browsers, with all their dependencies: bytes after minifying and brotli.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  './core': 9_400,
  './balancer': 23_200,
  './resilience': 38_500,
  './merge': 16_500,
  './raft/core': 17_600,
  './transport/websocket': 22_000,
};

/** Small primitives, each imported alone: minified but not compressed, in bytes. */
const singleBudgets = [
  { name: 'RoundRobin', from: ['.', './balancer'], bytes: 5_500 },
  { name: 'HashRing', from: ['.', './hashing'], bytes: 17_200 },
  { name: 'LogisticPhi', from: ['.', './detector'], bytes: 5_600 },
  { name: 'Retry', from: ['./resilience'], bytes: 18_200 },
  { name: 'CircuitBreaker', from: ['./resilience'], bytes: 17_400 },
  { name: 'hmacSigner', from: ['./balancer/node'], bytes: 2_300 },
];

/**
 * Modules of Node come with Node, and optional packages with those who use them.
 *
 * @param {{ external?: readonly string[] }} config
 */
function modifyEsbuildConfig(config) {
  return {
    ...config,
    format: 'esm',
    logLevel: 'error', // it warns of each bare import of a chunk, and rightly drops it
    platform: 'node',
    external: [...(config.external ?? []), ...optionalPackages],
  };
}

export default entries.flatMap(({ subpath, name, output }) => [
  { name, path: output, ...(subpath in budgets && { limit: `${budgets[subpath]} B` }), modifyEsbuildConfig },
  ...singleBudgets
    .filter(({ from }) => from.includes(subpath))
    .map((single) => ({
      name: `${single.name} of ${name}, not compressed`,
      path: output,
      import: `{ ${single.name} }`,
      brotli: false,
      limit: `${single.bytes} B`,
      modifyEsbuildConfig,
    })),
]);
