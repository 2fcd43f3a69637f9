import { EarliestDeadlineFirst, replaceNodes, type Balancer } from 'quorate/balancer';
import * as layers from 'quorate/balancer/layers';
import { balancedFetch } from 'quorate/http';
import { untyped, type Mistake, type Mistakes } from '../mistake.ts';

const make = (): Balancer => new EarliestDeadlineFirst();
const asyncFalse = untyped(() => Promise.resolve(false));

function withNodes<Filled extends Balancer>(balancer: Filled): Filled {
  for (const node of ['a', 'b', 'c']) balancer.add(node);
  return balancer;
}

/** Two mistakes for a callback: returning nothing, and being async. */
const wrongResults = (use: (given: never) => unknown, outcome: Mistake[2]): Mistake[] => [
  ['returns undefined', () => use(untyped(() => {})), outcome],
  ['is async', () => use(asyncFalse), outcome],
];

function withCookie(options: object): string {
  const sessions = new layers.CookieSessions(withNodes(make()), { name: 's', ...options });
  sessions.pick(undefined, 's=c|signature').respond();
  return sessions.status().kept === 1 ? 'accepted' : 'rejected';
}
const withVerifier = (verify: unknown): string => withCookie({ signer: { sign: () => 'x', verify } });

function sessionsOf(...keys: unknown[]): number {
  const table = withNodes(new layers.SessionTable<void>(make(), { key: untyped(() => keys.shift()) }));
  while (keys.length > 0) table.pick();
  return table.status().sessions;
}

async function attemptsOf(options: object): Promise<number> {
  let attempts = 0;
  const send = (): Promise<never> => Promise.reject(new Error(`attempt ${++attempts}`));
  await layers.retrying(withNodes(make()), send, options).catch(() => {});
  return attempts;
}

const limits = (): layers.ConnectionLimits => new layers.ConnectionLimits(make(), { maxPerNode: 1 });

async function attemptsIfRefused(node: string): Promise<number> {
  let attempts = 0;
  const refused = { code: 'ECONNREFUSED', address: '127.0.0.1', port: 3001 };
  const send = (): Promise<never> => Promise.reject(Object.assign(new Error(`attempt ${++attempts}`), refused));
  await layers.retrying(new EarliestDeadlineFirst([node]), send).catch(() => {});
  return attempts;
}

function pickFromFilledInner(wrap: (inner: Balancer) => Balancer): void {
  const inner = make();
  const layer = wrap(inner);
  withNodes(inner);
  layer.pick();
}

export default {
  'a refusing server of retrying': ['a', '3001', 'orders:3001'].flatMap((node): Mistake[] => [
    [`is named ${node}`, () => attemptsIfRefused(node), { gives: 1 }],
    [`is named ${node}, and that is reported`, () => attemptsIfRefused(node), { warns: 'wasNotDone' }],
  ]),
  'the inner balancer of ConnectionLimits': [
    [
      'gets the servers',
      () => pickFromFilledInner((inner) => new layers.ConnectionLimits(inner, { maxPerNode: 1 })),
      { refused: 'outermost layer' },
    ],
  ],
  'the inner balancer': [
    (inner: Balancer) => new layers.HealthGate(inner),
    (inner: Balancer) => new layers.OutlierEjection(inner),
    (inner: Balancer) => new layers.SlowStart(inner),
    (inner: Balancer) => new layers.SessionTable<void>(inner, { key: () => 'k' }),
  ].map((wrap): Mistake => [
    `of ${wrap(make()).constructor.name} gets the servers`,
    () => pickFromFilledInner(wrap),
    { refused: 'outermost layer' },
  ]),
  'Signer.verify': [
    ...wrongResults(withVerifier, { refused: 'result of verify' }),
    ['returns an object', () => withVerifier(() => ({ valid: false })), { refused: 'result of verify' }],
  ],
  'Signer.sign': wrongResults((sign) => withCookie({ signer: { sign, verify: () => false } }), { refused: 'signer' }),
  'CookieSessions idOf': wrongResults((idOf) => withCookie({ idOf }), { refused: 'id of a' }),
  'SessionTable key': [
    ['returns nothing', () => sessionsOf(null, undefined, ''), { gives: 0 }],
    ['returns numbers', () => sessionsOf(7, '7', 0), { gives: 2 }],
    ['returns NaN', () => sessionsOf(NaN), { refused: 'result of key' }],
    ['is async', () => sessionsOf(Promise.resolve('ann')), { refused: 'key must not be async' }],
  ],
  'SlowStart now': wrongResults(
    (now) => {
      const slow = withNodes(new layers.SlowStart(make(), { now }));
      slow.pick();
      slow.add('d');
    },
    { refused: 'now()' },
  ),
  make: wrongResults((given) => new layers.Backups({ make: given, isBackup: () => false }), { refused: 'make' }),
  isBackup: wrongResults((isBackup) => withNodes(new layers.Backups({ make, isBackup })), { refused: 'isBackup' }),
  priorityOf: wrongResults((priorityOf) => withNodes(new layers.PriorityLevels({ make, priorityOf })), {
    refused: 'priority of a',
  }),
  zoneOf: wrongResults((zoneOf) => withNodes(new layers.PreferLocal({ make, zone: 'a', zoneOf })), {
    refused: 'zone of a',
  }),
  groupOf: wrongResults((groupOf) => withNodes(new layers.TwoLevels({ make, groups: make(), groupOf })), {
    refused: 'group of a',
  }),
  weightOf: [
    [
      'is async',
      () => withNodes(new layers.TwoLevels({ make, groups: make(), groupOf: String, weightOf: asyncFalse })),
      { refused: 'weight of a' },
    ],
  ],
  random: wrongResults((random) => new layers.PriorityLevels({ make, priorityOf: () => 0, random }).pick(), {
    refused: 'random',
  }),
  priorityLoads: [
    ['a string', () => layers.priorityLoads(untyped(['1'])), { refused: 'healthShares[0]' }],
    ['no levels', () => layers.priorityLoads([]), { gives: [] }],
  ],
  add: [['a string as a weight', () => limits().add('a', untyped('2')), { refused: 'weight of a' }]],
  replaceNodes: [
    [
      'weights as an object',
      () => {
        const layer = limits();
        replaceNodes(layer, { a: 1, b: 2 });
        return layer.stateOf('b')?.weight;
      },
      { gives: 2 },
    ],
  ],
  acquire: [['no servers', () => limits().acquire(), { refused: 'no servers' }]],
  done: [
    [
      'an error',
      () => {
        const ejection = withNodes(new layers.OutlierEjection(limits(), { consecutiveFailures: 1 }));
        ejection.pickNode('b')!.done(untyped(new Error('down')));
        return ejection.isEjected('b');
      },
      { gives: true },
    ],
  ],
  pickExcept: [['a name as a list', () => layers.pickExcept(withNodes(make()), 'a'), { refused: 'except' }]],
  retrying: [['the string false for idempotent', () => attemptsOf({ idempotent: 'false' }), { gives: 1 }]],
  wasNotDone: wrongResults((wasNotDone) => attemptsOf({ wasNotDone }), { gives: 1 }),
  hedged: [
    [
      'not idempotent',
      () => layers.hedged(make(), () => 1, { delayMs: 1, idempotent: untyped(false) }),
      { refused: 'idempotent' },
    ],
  ],
  'servers of balancedFetch': [
    ['none', () => balancedFetch({ servers: [] }).fetch('/'), { refused: 'no servers' }],
    ['undefined among them', () => balancedFetch({ servers: [untyped(undefined)] }), { refused: 'servers[0]' }],
    ['a promise', () => balancedFetch({ servers: untyped(Promise.resolve([])) }), { refused: 'servers' }],
  ],
} satisfies Mistakes;
