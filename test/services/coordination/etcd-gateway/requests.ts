/** A request to etcd's JSON gateway: a path and a body. */
export type GatewayCall = readonly [path: string, body: object];

const text = (value: string): string => Buffer.from(value).toString('base64');
const put = (key: string, value: string, more: object = {}): GatewayCall => [
  'kv/put',
  { key: text(key), value: text(value), ...more },
];
const range = (key: string, more: object = {}): GatewayCall => ['kv/range', { key: text(key), ...more }];
const all = { key: text('\0'), range_end: text('\0') };

/** Requests whose answers are the same from etcd and from its gateway here, one after the other on a new store. */
export const calls: readonly GatewayCall[] = [
  range('a'),
  put('a', '1'),
  put('a', '2', { prev_kv: true }),
  put('b', 'é', { lease: '0' }),
  ['kv/put', { key: text('empty') }],
  ['kv/put', { value: text('no key') }],
  ['kv/put', { key: text('a'), ignore_value: true, prevKv: true }],
  ['kv/put', { key: text('none'), ignore_value: true }],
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
  ['kv/range', { key: text('a'), range_end: text('b') }],
  [
    'kv/txn',
    {
      compare: [{ key: text('new'), target: 'CREATE', result: 'EQUAL', create_revision: '0' }],
      success: [{ request_put: { key: text('new'), value: text('1') } }, { request_range: { key: text('new') } }],
      failure: [{ request_range: { key: text('new') } }],
    },
  ],
  [
    'kv/txn',
    {
      compare: [{ key: text('new'), target: 'CREATE', result: 'EQUAL', create_revision: '0' }],
      success: [{ request_put: { key: text('new'), value: text('2') } }],
      failure: [{ request_range: { key: text('new') } }],
    },
  ],
  [
    'kv/txn',
    {
      compare: [
        { key: text('a'), target: 'VALUE', result: 'GREATER', value: text('1') },
        { key: text('a'), target: 'VERSION', result: 'LESS', version: 9 },
        { key: text('b'), target: 'MOD', result: 'NOT_EQUAL', mod_revision: 1 },
        { key: text('b'), target: 'LEASE', result: 'EQUAL', lease: 0 },
      ],
      success: [{ request_delete_range: { key: text('b'), prev_kv: true } }],
    },
  ],
  ['kv/txn', { compare: [{ key: text('none'), target: 'VALUE', result: 'NOT_EQUAL', value: text('1') }] }],
  ['kv/txn', { success: [{ request_put: { key: text('x') } }, { request_put: { key: text('x') } }] }],
  ['kv/txn', {}],
  ['kv/deleterange', { key: text('a'), prev_kv: true }],
  ['kv/deleterange', { key: text('a') }],
  ['lease/grant', { TTL: 60, ID: 7 }],
  ['lease/grant', { TTL: '60', ID: '7' }],
  put('leased', '1', { lease: 7 }),
  put('leased', '1', { lease: 8 }),
  ['kv/put', { key: text('leased'), value: text('2'), ignore_lease: true }],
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
