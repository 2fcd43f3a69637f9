import { entries, optionalPackages } from './scripts/entries.js';

// These limits are promises to users: make the code smaller, do not raise them. All other sizes are only printed.

/**
 * Entry points that are often bundled for browsers, with all their dependencies: bytes after minifying and brotli.
 *
 * @type {Record<string, number>}
 */
const budgets = {
  './core': 10_000,
  './balancer': 20_000,
  './resilience': 35_000,
  './merge': 15_000,
  './raft/core': 16_000,
  './transport/websocket': 20_000,
};

/** Small primitives, each imported alone: minified but not compressed, in bytes. */
const singleBudgets = [
  { name: 'RoundRobin', from: ['.', './balancer'], bytes: 5_450 },
  { name: 'HashRing', from: ['.', './hashing'], bytes: 16_800 },
  { name: 'LogisticPhi', from: ['.', './detector'], bytes: 6_500 },
  { name: 'Retry', from: ['./resilience'], bytes: 13_000 },
  { name: 'CircuitBreaker', from: ['./resilience'], bytes: 13_000 },
  { name: 'hmacSigner', from: ['./balancer/node'], bytes: 2_800 },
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
