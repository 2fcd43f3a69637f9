import { defineConfig } from 'eslint/config';
import tseslint from 'typescript-eslint';
import { entries } from './scripts/entries.js';

const below = ['core', 'id', 'codec', 'quorum', 'hashing', 'clock'];
const policies = ['resilience', 'detector', 'health', 'balancer'];
const edges = ['host', 'transport', 'storage'];
const protocols = ['raft', 'paxos', 'membership'];
const beneathProtocols = [...below, ...policies, ...edges, 'consensus'];
const all = [...beneathProtocols, ...protocols];
const services = ['http', 'cache', 'config', 'rpc'];

/**
 * What each folder of src may import from others: imports point one way, and nothing but testing imports testing.
 *
 * @type {Record<string, readonly string[]>}
 */
const layers = {
  core: [],
  id: ['core'],
  codec: ['core'],
  quorum: ['core'],
  hashing: ['core'],
  clock: ['core'],
  'clock/broadcast': ['core', 'host'],
  merge: ['core', 'codec', 'clock'],
  'merge/replica': ['core', 'codec', 'clock', 'host'],
  'merge/ranges': ['core', 'hashing'],
  resilience: ['core'],
  cache: ['core'],
  'cache/fleet': [...below, 'host', 'health', 'balancer'],
  config: ['core'],
  detector: [...below, 'host'],
  health: [...below, 'detector'],
  balancer: [...below, 'resilience', 'detector', 'health'],
  http: [...below, ...policies],
  ...Object.fromEntries(edges.map((edge) => [edge, ['core', 'id', 'codec']])),
  consensus: ['core', 'codec', 'quorum'],
  ...Object.fromEntries(protocols.map((protocol) => [protocol, beneathProtocols])),
  rpc: [...beneathProtocols, 'http'],
  state: all,
  'session-token': ['core'],
  coordination: [...all, 'http', 'state'],
  transaction: [...all, 'http', 'rpc', 'state', 'coordination'],
  metrics: [...all, ...services, 'state', 'coordination', 'transaction'],
  inspect: [...all, ...services, 'state', 'coordination', 'transaction'],
  supervisor: [...all, 'state', 'coordination', 'inspect'],
  testing: [...all, ...services, 'state', 'coordination', 'transaction', 'inspect'],
  cli: [...all, ...services, 'state', 'coordination', 'transaction', 'inspect', 'supervisor'],
};

/** @typedef {{ files: string[], folder: string, node?: boolean, packages?: string[], without?: string }} Leave */

/** What of the transports runs anywhere, and with it what they share. */
const portableTransports = 'memory|stream|websocket|worker|channels|cluster-name|counters|port';

/**
 * The files that may import modules of Node or a package. Edges that run anywhere (host, the memory ones, some
 * transports) are not among them; files that emit events are named one by one, and a machine never is.
 *
 * @type {readonly Leave[]}
 */
const leaves = [
  { folder: 'transport', files: [`src/transport/!(${portableTransports}){.ts,/**/*.ts}`], node: true },
  { folder: 'transport', files: ['src/transport/stream/**/*.ts'], packages: ['p-retry'] },
  { folder: 'transport', files: ['src/transport/websocket/node{.ts,/**/*.ts}'], node: true, packages: ['ws'] },
  { folder: 'storage', files: ['src/storage/!(memory){.ts,/**/*.ts}'], node: true },
  { folder: 'supervisor', files: ['src/supervisor/{run,agent}/**/*.ts', 'src/supervisor/notify.ts'], node: true },
  { folder: 'inspect', files: ['src/inspect/node{.ts,/**/*.ts}', 'src/inspect/page/files.ts'], node: true },
  { folder: 'cli', files: ['src/cli/**/*.ts'], node: true },
  { folder: 'health', files: ['src/health/node{.ts,/**/*.ts}'], node: true },
  { folder: 'balancer', files: ['src/balancer/node{.ts,/**/*.ts}'], node: true },
  { folder: 'http', files: ['src/http/node{.ts,/**/*.ts}'], node: true },
  { folder: 'id', files: ['src/id/node{.ts,/**/*.ts}'], node: true },
  { folder: 'config', files: ['src/config/node{.ts,/**/*.ts}'], node: true },
  { folder: 'config', files: ['src/config/node/load.ts'], packages: ['yaml', 'smol-toml'] },
  { folder: 'state', files: ['src/state/node{.ts,/**/*.ts}'], node: true },
  { folder: 'coordination', files: ['src/coordination/node{.ts,/**/*.ts}'], node: true },
  { folder: 'coordination', files: ['src/coordination/redis/load.ts'], packages: ['ioredis'] },
  { folder: 'coordination', files: ['src/coordination/redis/connections.ts'], node: true },
  { folder: 'coordination', files: ['src/coordination/postgres/load.ts'], packages: ['postgres'] },
  { folder: 'coordination', files: ['src/coordination/nats/load.ts'], packages: ['@nats-io/[a-z-]+'] },
  { folder: 'coordination', files: ['src/coordination/zookeeper/**/*.ts'], node: true },
  {
    folder: 'coordination',
    files: ['src/coordination/zookeeper/load.ts'],
    node: true,
    packages: ['node-zookeeper-client'],
  },
  { folder: 'host', files: ['src/host/emitter.ts'], packages: ['eventemitter3'] },
  { folder: 'host', files: ['src/host/signals.ts'], node: true },
  { folder: 'membership', files: ['src/membership/node{.ts,/**/*.ts}'], node: true },
  { folder: 'hashing', files: ['src/hashing/**/*.ts'], packages: ['murmurhash3js-revisited'] },
  { folder: 'hashing', files: ['src/hashing/node{.ts,/**/*.ts}'], node: true },
  // Quorums are small and everywhere; what analyses them is neither.
  { folder: 'quorum', files: ['src/quorum/*.ts'], without: 'analysis' },
  { folder: 'quorum', files: ['src/quorum/analysis/load-yalps.ts'], packages: ['yalps'] },
];

/** The files of nodes that emit events. */
const emitters = [
  'src/raft/node.ts',
  'src/paxos/*/node.ts',
  'src/transaction/commit/node.ts',
  'src/detector/heartbeats/heartbeats.ts',
  'src/clock/broadcast/causal-broadcast.ts',
  'src/merge/replica/replica.ts',
  'src/membership/membership.ts',
];

/** The edges: the only files that name the platform's clock, timers and randomness. */
const platformFiles = [
  'src/{transport,storage,host,inspect,cli,supervisor/run,supervisor/agent}/**/*.ts',
  'src/supervisor/notify.ts',
  'src/{balancer,config,coordination,health,http,id,hashing,membership,state}/node{.ts,/**/*.ts}',
  'src/coordination/requests/fetch.ts',
  'src/coordination/*/load.ts',
  'src/http/platform.ts',
  'src/core/{system,process-hold}.ts',
  'src/state/log-platform.ts',
  'src/metrics/opentelemetry/api.ts',
];
const nodeFiles = leaves.flatMap(({ files, node }) => (node === true ? files : []));
const nodeNames = ['process', 'Buffer', 'setImmediate', 'global', 'require', '__dirname', '__filename'];
const platformNames = [
  ...nodeNames,
  ...['Date', 'performance', 'setTimeout', 'setInterval', 'requestAnimationFrame', 'requestIdleCallback', 'crypto'],
  ...['fetch', 'WeakRef', 'FinalizationRegistry', 'globalThis', 'self', 'window'],
];
const portable = 'This file runs anywhere, and other platforms do not have this.';
const anywhere = 'Not below the edges: take a Clock, a random function or another seam, so that a simulation can.';
const wholeMath = "Identifier[name='Math']:not(MemberExpression > .object)";
const dynamicImport = { selector: 'ImportExpression', message: 'Imports are static, so that the rules see them.' };

/** What other folders may import besides the entries of the package. */
const internal = [
  'balancer/internal',
  'core/internal',
  'hashing/internal',
  'membership/internal',
  'state/internal',
  'host/internal',
  'host/emitter',
  'host/session-machine',
  'host/signals',
  'storage/file/lock',
];
const published = `(?:\\w+/index|${[...entries.map(({ key }) => key), ...internal].join('|')})\\.js$`;

/**
 * A file has one value of `no-restricted-imports`, so everything that limits its imports is put together here.
 *
 * @param {string} folder
 * @param {Partial<Leave>} [leave]
 * @returns {import('eslint').Linter.RulesRecord}
 */
function imports(folder, { node = false, packages = [], without } = {}) {
  const may = layers[folder] ?? [];
  const others = Object.keys(layers).filter((name) => name !== folder);
  const notBelow = others.filter((name) => !may.includes(name));
  const outside = ['\\.\\.?/', ...packages.map((name) => `${name}$`), ...(node ? ['node:'] : [])].join('|');
  const patterns = [
    { regex: `^(?!${outside})`, message: 'Packages and Node only where `leaves` in eslint.config.js allows them.' },
    { regex: '^(\\.\\./)+index\\.js$', message: 'An index is for those outside its folder.' },
    { regex: `^(\\.\\./)+(?!${published})(${others.join('|')})/`, message: 'Import the index or entry of a folder.' },
    ...(without === undefined ? [] : [{ regex: `^\\./${without}/`, message: `Whoever needs ${without} imports it.` }]),
    { regex: `^(\\.\\./)+(${notBelow.join('|')})/`, message: `${folder} may import ${may.join(', ') || 'nothing'}.` },
  ];
  return { 'no-restricted-imports': ['error', { patterns: notBelow.length > 0 ? patterns : patterns.slice(0, -1) }] };
}

const layerRules = [
  ...Object.keys(layers).map((folder) => ({ files: [`src/${folder}/**/*.ts`], rules: imports(folder) })),
  ...leaves.map(({ files, folder, ...leave }) => ({ files, rules: imports(folder, leave) })),
];

export default defineConfig(
  { ignores: ['dist', 'docs/{api,site}', 'coverage', '.mutants', '**/node_modules', 'test/released/**/*.{js,mjs}'] },
  { linterOptions: { reportUnusedDisableDirectives: 'error' } },
  tseslint.configs.recommendedTypeChecked,
  { languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } } },
  {
    rules: {
      eqeqeq: 'error',
      '@typescript-eslint/require-await': 'off', // an async method of an interface need not await: its errors reject
      '@typescript-eslint/consistent-type-imports': 'error',
      // What a signal or another party gives as the reason is passed on as it is.
      '@typescript-eslint/prefer-promise-reject-errors': [
        'error',
        { allowThrowingAny: true, allowThrowingUnknown: true },
      ],
      '@typescript-eslint/no-unused-vars': [
        'error',
        { argsIgnorePattern: '^_', varsIgnorePattern: '^_', ignoreRestSiblings: true },
      ],
      '@typescript-eslint/restrict-template-expressions': ['error', { allowNumber: true, allowBoolean: true }],
      '@typescript-eslint/switch-exhaustiveness-check': ['error', { considerDefaultExhaustiveForUnions: true }],
    },
  },
  // The rules that need types do not see the types in JSDoc; tsc does.
  { files: ['**/*.{js,mjs,cjs}'], extends: [tseslint.configs.disableTypeChecked] },
  {
    files: ['src/**/*.ts'],
    rules: {
      'max-lines': ['error', 500],
      'max-lines-per-function': ['error', 70],
      'no-console': 'error',
      'no-restricted-syntax': ['error', dynamicImport],
      '@typescript-eslint/explicit-module-boundary-types': 'error',
    },
  },
  {
    // Nodes say by a merged interface what `Emitter` has besides the class that it is by its type.
    files: emitters,
    rules: {
      '@typescript-eslint/no-unsafe-declaration-merging': 'off',
      '@typescript-eslint/no-empty-object-type': 'off',
    },
  },
  {
    // Optional peers.
    files: ['src/transport/websocket/node/load-ws.ts', 'src/{coordination/*,config/node,cli/transactions}/load.ts'],
    rules: { 'no-restricted-syntax': 'off' },
  },
  {
    files: ['src/**/*.ts'],
    ignores: nodeFiles,
    rules: { 'no-restricted-globals': ['error', ...nodeNames.map((name) => ({ name, message: portable }))] },
  },
  {
    files: ['src/**/*.ts'],
    ignores: platformFiles,
    rules: {
      'no-restricted-globals': ['error', ...platformNames.map((name) => ({ name, message: anywhere }))],
      'no-restricted-properties': [
        'error',
        { object: 'Math', property: 'random', message: anywhere },
        { object: 'AbortSignal', property: 'timeout', message: anywhere },
      ],
      'no-restricted-syntax': ['error', dynamicImport, { selector: wholeMath, message: anywhere }],
    },
  },
  {
    files: ['src/quorum/analysis/load-yalps.ts'], // an optional peer
    rules: { 'no-restricted-syntax': ['error', { selector: wholeMath, message: anywhere }] },
  },
  ...layerRules,
  {
    files: ['src/index.ts'],
    rules: { 'no-restricted-imports': ['error', { patterns: [{ regex: `^(?!\\./${published})|testing` }] }] },
  },
  {
    files: ['examples/**/*.ts', 'bench/**/*.ts'],
    rules: {
      'no-restricted-imports': [
        'error',
        { patterns: [{ regex: '/src/', message: 'Use the public names: quorate/...' }] },
      ],
    },
  },
  {
    files: ['test/**/*.ts'],
    rules: {
      'no-restricted-globals': [
        'error',
        ...['setTimeout', 'setInterval'].map((name) => ({
          name,
          message: 'Tests do not sleep: wait for what happens, or use VirtualClock.',
        })),
      ],
      'no-restricted-imports': [
        'error',
        { patterns: [{ regex: '^(node:)?timers(/|$)', message: 'Tests do not sleep.' }] },
      ],
      'no-restricted-properties': [
        'error',
        ...['it', 'test', 'describe'].flatMap((object) =>
          ['only', 'skip', 'todo', 'fails'].map((property) => ({ object, property, message: 'Every test runs.' })),
        ),
      ],
      // Values from JSON, mocks and deliberately wrong calls are part of testing.
      '@typescript-eslint/no-unsafe-argument': 'off',
      '@typescript-eslint/no-unsafe-assignment': 'off',
      '@typescript-eslint/no-unsafe-member-access': 'off',
      '@typescript-eslint/unbound-method': 'off',
    },
  },
);
