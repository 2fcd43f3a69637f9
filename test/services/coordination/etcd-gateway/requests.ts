/** A request to etcd's JSON gateway: a path and a body. */
export type GatewayCall = readonly [path: string, body: object | string];

export const base64 = (value: string): string => Buffer.from(value).toString('base64');
const put = (key: string, value: string, more: object = {}): GatewayCall => [
  'kv/put',
  { key: base64(key), value: base64(value), ...more },
];
const range = (key: string, more: object = {}): GatewayCall => ['kv/range', { key: base64(key), ...more }];
const all = { key: base64('\0'), range_end: base64('\0') };

/** Requests that get identical responses from etcd and from our gateway, when sent in order to a new store. */
export const calls: readonly GatewayCall[] = [
  range('a'),
  put('a', '1'),
  put('a', '2', { prev_kv: true }),
  put('b', 'é', { lease: '0' }),
  ['kv/put', { key: base64('empty') }],
  ['kv/put', { value: base64('no key') }],
  ['kv/put', { key: base64('a'), ignore_value: true, prevKv: true }],
  ['kv/put', { key: base64('none'), ignore_value: true }],
  range('a'),
  range('a', { revision: 2 }),
  range('a', { revision: '3' }),
  range('a', { revision: 99 }),
  ['kv/range', all],
  ['kv/range', { ...all, limit: 2 }],
  ['kv/range', { ...all, keys_only: true }],
  ['kv/range', { ...all, count_only: true }],
  ['kv/range', { ...all, sort_target: 'MOD', sort_order: 'DESCEND' }],
  ['kv/range', { ...all, sort_target: 4, sort_order: 1 }],
  ['kv/range', { ...all, min_mod_revision: 4 }],
  ['kv/range', { ...all, max_create_revision: '3' }],
  ['kv/range', { key: base64('a'), range_end: base64('b') }],
  [
    'kv/txn',
    {
      compare: [{ key: base64('new'), target: 'CREATE', result: 'EQUAL', create_revision: '0' }],
      success: [{ request_put: { key: base64('new'), value: base64('1') } }, { request_range: { key: base64('new') } }],
      failure: [{ request_range: { key: base64('new') } }],
    },
  ],
  [
    'kv/txn',
    {
      compare: [{ key: base64('new'), target: 'CREATE', result: 'EQUAL', create_revision: '0' }],
      success: [{ request_put: { key: base64('new'), value: base64('2') } }],
      failure: [{ request_range: { key: base64('new') } }],
    },
  ],
  [
    'kv/txn',
    {
      compare: [
        { key: base64('a'), target: 'VALUE', result: 'GREATER', value: base64('1') },
        { key: base64('a'), target: 'VERSION', result: 'LESS', version: 9 },
        { key: base64('b'), target: 'MOD', result: 'NOT_EQUAL', mod_revision: 1 },
        { key: base64('b'), target: 'LEASE', result: 'EQUAL', lease: 0 },
      ],
      success: [{ request_delete_range: { key: base64('b'), prev_kv: true } }],
    },
  ],
  ['kv/txn', { compare: [{ key: base64('none'), target: 'VALUE', result: 'NOT_EQUAL', value: base64('1') }] }],
  ['kv/txn', { success: [{ request_put: { key: base64('x') } }, { request_put: { key: base64('x') } }] }],
  ['kv/txn', {}],
  ['kv/deleterange', { key: base64('a'), prev_kv: true }],
  ['kv/deleterange', { key: base64('a') }],
  ['lease/grant', { TTL: 60, ID: 7 }],
  ['lease/grant', { TTL: '60', ID: '7' }],
  put('leased', '1', { lease: 7 }),
  put('leased', '1', { lease: 8 }),
  ['kv/put', { key: base64('leased'), value: base64('2'), ignore_lease: true }],
  range('leased'),
  ['lease/leases', {}],
  ['lease/keepalive', { ID: 7 }],
  ['lease/keepalive', { ID: 8 }],
  ['lease/timetolive', { ID: 8 }],
  ['lease/revoke', { ID: 7 }],
  ['lease/revoke', { ID: 7 }],
  ['lease/leases', {}],
  range('leased'),
  ['kv/compaction', { revision: 5 }],
  ['kv/compaction', { revision: 5 }],
  ['kv/compaction', { revision: 999 }],
  range('a', { revision: 4 }),
  ['kv/deleterange', all],
];

const [a, b] = [base64('a'), base64('b')];
const txn = (request: object): GatewayCall => ['kv/txn', request];
const putOf = (key: string): object => ({ request_put: { key, value: base64('new') } });
const leaseIs = (result: string, lease: number): GatewayCall =>
  txn({ compare: [{ key: b, target: 'LEASE', result, lease }] });
const bytes = (length: number): string => Buffer.alloc(length, Buffer.from([0, 255, 34, 200])).toString('base64');
const many = (length: number, make: (n: number) => object): object[] => Array.from({ length }, (_, n) => make(n));
const absent = { key: base64('absent'), target: 'VERSION', result: 'EQUAL', version: 0 };
const wide = (name: string): object => ({
  request_txn: { compare: many(100, () => absent), success: many(100, (n) => putOf(base64(`${name}${n}`))) },
});

/** Edge-case requests, to be sent after {@link calls}. */
export const edgeCalls: readonly GatewayCall[] = [
  ['kv/range', { range_end: base64('\0') }],
  ['kv/deleterange', { range_end: base64('\0') }],
  txn({ compare: [{ range_end: base64('\0') }] }),
  txn({ failure: [{ request_delete_range: { range_end: base64('\0') } }] }),
  txn({
    success: [putOf(a), { request_txn: { compare: [{ key: a, target: 'VERSION', version: 0 }], failure: [putOf(b)] } }],
  }),
  ['lease/grant', { TTL: 60, ID: 10 }],
  put('b', '1', { lease: 10 }),
  leaseIs('GREATER', 9),
  leaseIs('LESS', 9),
  leaseIs('GREATER', -1),
  ['lease/grant', '{"TTL":60,"ID":9007199254740993}'],
  ['kv/put', '{"key":"Yg==","lease":9007199254740993}'],
  ['kv/put', '{"key":"Yg==","lease":9007199254740992}'],
  range('b'),
  ['lease/keepalive', '{"ID":10}\n{"ID":11}{"ID":9007199254740993}'],
  ['lease/timetolive', {}],
  ['lease/revoke', {}],
  ['lease/grant', { TTL: 9_000_000_001, ID: 12 }],
  txn({ success: [putOf(a), { request_delete_range: { key: a } }] }),
  txn({ success: [{ request_delete_range: { key: a, range_end: b } }, putOf(a)] }),
  txn({ success: [{ request_delete_range: { key: a } }, { request_txn: { failure: [putOf(a)] } }] }),
  txn({ failure: [putOf(a), putOf(a)] }),
  txn({ success: [{ request_txn: { success: [putOf(a)], failure: [putOf(a)] } }] }),
  txn({ failure: many(129, () => ({ request_range: { key: a } })) }),
  txn({ compare: many(100, () => absent), failure: [wide('x')] }),
  txn({ success: [putOf(a), wide('x'), wide('y')] }),
  put('a', '1', { ignore_value: true }),
  ['kv/put', { key: a, lease: 10, ignore_lease: true }],
  txn({ failure: [{ request_put: { key: a, value: a, ignore_value: true } }] }),
  ['kv/put', { key: a, value: bytes(1_550_000) }],
  range('a'),
  ['kv/put', { key: a, value: bytes(1_600_000) }],
  ['kv/range', '{"key":"Yg==","limit":9223372036854775807}'],
  range('b', { limit: '9223372036854775807', max_mod_revision: '9223372036854775807' }),
  range('b', { revision: '9223372036854775807' }),
  range('b', { limit: -1, revision: -1 }),
  txn({ compare: [{ key: b, target: 'MOD', result: 'LESS', mod_revision: '9223372036854775807' }] }),
];
