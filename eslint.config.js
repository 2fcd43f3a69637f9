import { defineConfig } from 'eslint/config';
import tseslint from 'typescript-eslint';
import { importsPointDown } from './scripts/checks/import-rule.js';

/** What of the transports runs anywhere, and with it what they share. */
const portableTransports = 'memory|stream|websocket|worker|channels|cluster-name|counters|port';

/** The files that may use modules and names of Node.js. All others run anywhere. */
const nodeFiles = [
  'src/{core,balancer,hashing,id}/node{.ts,/**/*.ts}',
  'src/{traffic,replication,services,tools}/*/node{.ts,/**/*.ts}',
  'src/core/waiting/shutdown.ts',
  `src/transport/!(${portableTransports}){.ts,/**/*.ts}`,
  'src/transport/websocket/node{.ts,/**/*.ts}',
  'src/storage/!(memory|record-files){.ts,/**/*.ts}',
  'src/engines/redis/connections.ts',
  'src/traffic/rpc/grpc/**/*.ts',
  'src/services/coordination/{etcd-server/**/*,zookeeper/**/*,nats/dial}.ts',
  'src/services/stream/kafka/codecs.ts',
  'src/services/transaction/rabbitmq/publisher.ts',
  'src/tools/{cli,supervisor/run,supervisor/agent,testing/app}/**/*.ts',
  'src/tools/{supervisor/notify,inspect/page/files}.ts',
];
/** Named `node` for a member of a cluster, not for Node.js. */
const memberFiles = ['src/replication/zab/node.ts', 'src/services/primary-backup/node.ts'];

/**
 * The only files that import packages.
 *
 * @type {Record<string, readonly string[]>}
 */
const packages = {
  'src/services/config/node/**/*.ts': ['yaml', 'smol-toml', 'node:.*'],
  'src/hashing/*.ts': ['murmurhash3js-revisited'],
  'src/hashing/node.ts': ['node:.*'],
  'src/quorum/analysis/load-yalps.ts': ['yalps'],
  'src/engines/client/https.ts': ['node:.*'], // types only
  'src/host/driver/emitter.ts': ['eventemitter3'],
  'src/engines/sql/postgres-client.ts': ['postgres'],
  'src/storage/file/descriptors.ts': ['p-retry'],
  'src/transport/stream/*.ts': ['p-retry'],
  'src/transport/websocket/node/*.ts': ['ws', 'node:.*'],
  'src/engines/redis/*.ts': ['ioredis', 'node:.*'],
  'src/services/coordination/requests/tls-fetch.ts': ['node:.*'], // types only
  'src/services/coordination/nats/*.ts': ['@nats-io/[a-z-]+', 'node:.*'],
  'src/services/coordination/zookeeper/*.ts': ['node-zookeeper-client', 'node:.*'],
  'src/services/jobs/schedules/timing.ts': ['croner'],
  'src/services/stream/kafka/codecs.ts': ['kafkajs', 'lz4-napi', 'snappy', 'node:.*'],
  'src/services/stream/nats/*.ts': ['@nats-io/[a-z-]+'], // types only
  'src/services/app/node/{databases,pg-pool}.ts': ['mysql2/promise', 'pg', 'node:.*'],
};

/** The edges: the only files that name the platform's clock, randomness and network. */
const platformFiles = [
  ...nodeFiles,
  'src/{transport,storage}/**/*.ts',
  'src/engines/client/platform-fetch.ts',
  'src/host/requests/traced.ts',
  'src/engines/sql/url-{security,tls}.ts',
  'src/tools/inspect/**/*.ts',
  'src/core/{system,report,temporal-now,waiting/process-hold}.ts',
  'src/services/coordination/requests/{,tls-}fetch.ts',
  'src/traffic/http/{balanced-fetch,redirects,tokens}.ts',
  'src/replication/state/calls/log-platform.ts',
  'src/tools/metrics/opentelemetry/api.ts',
];

const nodeNames = ['process', 'Buffer', 'setImmediate', 'global', 'require', '__dirname', '__filename'];
const platformNames = [
  ...nodeNames,
  ...['Date', 'performance', 'setTimeout', 'setInterval', 'requestAnimationFrame', 'requestIdleCallback', 'crypto'],
  ...['Temporal', 'Atomics', 'fetch', 'WeakRef', 'FinalizationRegistry', 'globalThis', 'self', 'window'],
];
const portable = 'This file runs anywhere, and other platforms do not have this.';
const anywhere = 'Not below the edges: take a Clock, a random function or another seam, so that a simulation can.';
const globalFetch = { name: 'fetch', message: 'Use platformFetch of engines/client, which avoids HTTP/2.' };
const wholeMath = { selector: "Identifier[name='Math']:not(MemberExpression > .object)", message: anywhere };

/** @param {string} object @param {string} names */
const member = (object, names) => `MemberExpression[object.name='${object}'][property.name=/^(${names})$/]`;
/** Matches a node whose `field` is a variable or a property with one of the names. @param {string} field @param {string} names */
const naming = (field, names) => `:matches([${field}.name=/^(${names})$/], [${field}.property.name=/^(${names})$/])`;
/** @param {string} names */
const callOf = (names) => `CallExpression${naming('callee', names)}`;

/** The raw forms of what has one home, each with its replacement. */
const rawForms = [
  [member('Promise', 'race'), 'withTimeout, waitAtMost or unlessAborted of core/waiting'],
  [member('AbortSignal', 'any|timeout'), 'linkAbort or withTimeout of core/waiting'],
  [`${callOf('addEventListener')}[arguments.0.value='abort']`, 'onAbort of core/waiting'],
  ['CallExpression[callee.name=/^set(Timeout|Interval)$/]', 'pause of core/waiting, or a Clock'],
  ['ImportDeclaration[source.value=/^node:timers/]', 'pause of core/waiting'],
  ["CallExpression[callee.property.type='Identifier'][callee.property.name='soon']", 'soon of core/waiting'],
  [
    "BinaryExpression[operator='*'] > BinaryExpression[operator='**'][left.value=2][right.type!='Literal']",
    'backOffMs or doubled of core/waiting',
  ],
  [`CallExpression > ${member('globalThis', 'fetch')}.callee`, 'platformFetch of engines/client'],
  [callOf('queueMicrotask'), 'inMicrotask of core'],
  [callOf('emitWarning'), 'a Reporter of core'],
  [`${callOf('checkOptions')}[arguments.0.value='options']`, 'the types, and checkOptionKeys of core'],
  ['CallExpression[callee.name=/^shared(WeakMap)?$/]', 'an argument, or INTERNALS of core'],
  [`AssignmentExpression[operator='??=']${naming('left', 'clos(ed|ing)|stopping')}`, 'Lifetime of core/waiting'],
  ['PropertyDefinition[key.name=/^(isClosed|closed)$/][value.value=false]', 'Lifetime of core/waiting'],
  ["VariableDeclaration[kind='let'] > [id.name=/^(isClosed|closing)$/]", 'Lifetime of core/waiting'],
  [`${callOf('setPrototypeOf')}[arguments.0.name='error']`, 'one class for each error'],
  [
    `BinaryExpression${naming('left', 'name')}[right.value=/^(Quorate|Request|Closed|Overloaded|Refused)Error$/]`,
    'isQuorateError or isErrorClass of core',
  ],
  ['CallExpression[callee.name=/^(btoa|atob)$/]', 'toBase64 or fromBase64 of Uint8Array'],
  [`${callOf('padStart')}[arguments.0.value=2][callee.object.arguments.0.value=16]`, 'toHex of Uint8Array'],
  ['Literal[regex.pattern=/^.p.(Surrogate|Cs).$/]', 'isWellFormed or toWellFormed'],
  [
    "NewExpression[callee.name='Promise'] > * > AssignmentExpression.body[left.type='Identifier']",
    'Promise.withResolvers',
  ],
  ['ImportExpression:not(TryStatement > .block *)', 'a static import, or a try block with notLoaded of core'],
  // For targets before ES2022, TypeScript moves private methods out of their class, where `super` is a syntax error.
  ["MethodDefinition[key.type='PrivateIdentifier'] Super", 'a private field with an arrow function'],
].map(([selector, replacement]) => ({ selector, message: `Use ${replacement}.` }));
const homes = [
  'src/engines/client/platform-fetch.ts',
  'src/core/waiting/*.ts',
  'src/core/{system,report,histogram,call-listener,copies,machine}.ts',
  'src/tools/testing/conformance/clock.ts',
];

/** @param {readonly string[]} allowed @returns {import('eslint').Linter.RulesRecord} */
function importsOnly(allowed) {
  const regex = `^(?!${['\\.\\.?/.*', ...allowed].map((name) => `${name}$`).join('|')})`;
  const message =
    'Only the files in `nodeFiles` and `packages` of eslint.config.js import modules of Node.js and packages.';
  return { 'no-restricted-imports': ['error', { patterns: [{ regex, message }] }] };
}

export default defineConfig(
  {
    ignores: [
      'dist',
      'docs/{api,site}',
      'docs/.vitepress/{pages,.temp,cache,from-folder.js}',
      'coverage',
      '**/*.d.mts',
      '.cache',
      '.mutants',
      '**/node_modules',
      'test/e2e/orms',
      'test/e2e/frameworks',
      'test/e2e/consumers/projects',
    ],
  },
  { linterOptions: { reportUnusedDisableDirectives: 'error' } },
  tseslint.configs.recommendedTypeChecked,
  { languageOptions: { parserOptions: { project: 'tsconfig.lint.json', tsconfigRootDir: import.meta.dirname } } },
  {
    files: ['docs/.vitepress/**/*.ts'],
    languageOptions: { parserOptions: { project: 'docs/.vitepress/tsconfig.json' } },
  },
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
      'max-lines': ['error', 800],
      'max-lines-per-function': ['error', 70],
      'no-console': 'error',
      '@typescript-eslint/explicit-module-boundary-types': 'error',
      'no-restricted-globals': ['error', ...platformNames.map((name) => ({ name, message: anywhere }))],
      'no-restricted-properties': ['error', { object: 'Math', property: 'random', message: anywhere }],
      'no-restricted-syntax': ['error', wholeMath, ...rawForms],
      ...importsOnly([]),
    },
  },
  {
    files: ['src/!(entries)/**/*.ts', 'src/!(index).ts'],
    plugins: { quorate: { rules: { 'imports-point-down': importsPointDown } } },
    rules: { 'quorate/imports-point-down': 'error' },
  },
  {
    files: platformFiles,
    ignores: memberFiles,
    rules: {
      'no-restricted-globals': ['error', globalFetch, ...nodeNames.map((name) => ({ name, message: portable }))],
      'no-restricted-properties': 'off',
    },
  },
  {
    files: nodeFiles,
    ignores: memberFiles,
    rules: { 'no-restricted-globals': ['error', globalFetch], ...importsOnly(['node:.*']) },
  },
  { files: ['src/engines/client/platform-fetch.ts'], rules: { 'no-restricted-globals': ['error', ...nodeNames] } },
  ...Object.entries(packages).map(([files, names]) => ({ files: [files], rules: importsOnly(names) })),
  { files: ['src/replication/state/calls/log-platform.ts'], rules: { 'no-restricted-syntax': ['error', ...rawForms] } },
  { files: ['src/core/error-table.ts'], rules: { 'max-lines-per-function': 'off' } },
  {
    files: ['src/services/app/node/open.ts'], // it loads our own engines on demand
    rules: {
      'no-restricted-syntax': [
        'error',
        wholeMath,
        ...rawForms.filter(({ selector }) => !selector?.startsWith('ImportExpression')),
      ],
    },
  },
  { files: homes, rules: { 'no-restricted-syntax': ['error', wholeMath] } },
  {
    // Nodes say by a merged interface what `Emitter` has besides the class that it is by its type.
    files: [
      'src/{raft,raft/leader-log/node,paxos/*}/node.ts',
      'src/replication/{broadcast/causal-broadcast,merge/replica/replica,membership/membership}.ts',
      'src/services/transaction/commit/node.ts',
      'src/detector/heartbeats/heartbeats.ts',
    ],
    rules: {
      '@typescript-eslint/no-unsafe-declaration-merging': 'off',
      '@typescript-eslint/no-empty-object-type': 'off',
    },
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
    // The rules that need types would double the linter's time. A rejection that nobody handles fails the tests anyway.
    extends: [tseslint.configs.disableTypeChecked],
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
      'no-restricted-syntax': [
        'error',
        {
          selector: `:not(AwaitExpression) > CallExpression > ${member('fc', 'assert|check|sample')}.callee`,
          message: 'Await it, or the test asserts nothing.',
        },
      ],
      'no-restricted-properties': [
        'error',
        ...['it', 'test', 'describe'].flatMap((object) =>
          ['only', 'skip', 'todo', 'fails'].map((property) => ({ object, property, message: 'Every test runs.' })),
        ),
      ],
    },
  },
);
