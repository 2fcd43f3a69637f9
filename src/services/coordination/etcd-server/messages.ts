import type { Fields } from '../../../traffic/rpc/protobuf/messages.ts';

/* The messages of etcd's API, with the names and numbers that its `.proto` files give their fields. */

const header = [
  1,
  { cluster_id: [1, 'uint64'], member_id: [2, 'uint64'], revision: [3, 'int64'], raft_term: [4, 'uint64'] },
] as const;

const keyValue: Fields = {
  key: [1, 'bytes'],
  create_revision: [2, 'int64'],
  mod_revision: [3, 'int64'],
  version: [4, 'int64'],
  value: [5, 'bytes'],
  lease: [6, 'int64'],
};

/** The request and response schemas of a method. */
export type Messages = readonly [request: Fields, answer: Fields];

const range: Messages = [
  {
    key: [1, 'bytes'],
    range_end: [2, 'bytes'],
    limit: [3, 'int64'],
    revision: [4, 'int64'],
    sort_order: [5, 'int32'],
    sort_target: [6, 'int32'],
    serializable: [7, 'bool'],
    keys_only: [8, 'bool'],
    count_only: [9, 'bool'],
    min_mod_revision: [10, 'int64'],
    max_mod_revision: [11, 'int64'],
    min_create_revision: [12, 'int64'],
    max_create_revision: [13, 'int64'],
  },
  { header, kvs: [2, keyValue, 'repeated'], more: [3, 'bool'], count: [4, 'int64'] },
];

const put: Messages = [
  {
    key: [1, 'bytes'],
    value: [2, 'bytes'],
    lease: [3, 'int64'],
    prev_kv: [4, 'bool'],
    ignore_value: [5, 'bool'],
    ignore_lease: [6, 'bool'],
  },
  { header, prev_kv: [2, keyValue] },
];

const deleteRange: Messages = [
  { key: [1, 'bytes'], range_end: [2, 'bytes'], prev_kv: [3, 'bool'] },
  { header, deleted: [2, 'int64'], prev_kvs: [3, keyValue, 'repeated'] },
];

const compare: Fields = {
  result: [1, 'int32'],
  target: [2, 'int32'],
  key: [3, 'bytes'],
  version: [4, 'int64'],
  create_revision: [5, 'int64'],
  mod_revision: [6, 'int64'],
  value: [7, 'bytes'],
  lease: [8, 'int64'],
  range_end: [64, 'bytes'],
};

const step: Fields = {
  request_range: [1, range[0]],
  request_put: [2, put[0]],
  request_delete_range: [3, deleteRange[0]],
  request_txn: [4, (): Fields => txn[0]],
};

const result: Fields = {
  response_range: [1, range[1]],
  response_put: [2, put[1]],
  response_delete_range: [3, deleteRange[1]],
  response_txn: [4, (): Fields => txn[1]],
};

const txn: Messages = [
  { compare: [1, compare, 'repeated'], success: [2, step, 'repeated'], failure: [3, step, 'repeated'] },
  { header, succeeded: [2, 'bool'], responses: [3, result, 'repeated'] },
];

const createWatch: Fields = {
  key: [1, 'bytes'],
  range_end: [2, 'bytes'],
  start_revision: [3, 'int64'],
  progress_notify: [4, 'bool'],
  filters: [5, 'int32', 'repeated'],
  prev_kv: [6, 'bool'],
  watch_id: [7, 'int64'],
  fragment: [8, 'bool'],
};

const watch: Messages = [
  { create_request: [1, createWatch], cancel_request: [2, { watch_id: [1, 'int64'] }], progress_request: [3, {}] },
  {
    header,
    watch_id: [2, 'int64'],
    created: [3, 'bool'],
    canceled: [4, 'bool'],
    compact_revision: [5, 'int64'],
    cancel_reason: [6, 'string'],
    fragment: [7, 'bool'],
    events: [11, { type: [1, 'int32'], kv: [2, keyValue], prev_kv: [3, keyValue] }, 'repeated'],
  },
];

const leaseId: Fields = { ID: [1, 'int64'] };
const lease: Fields = { header, ID: [2, 'int64'], TTL: [3, 'int64'] };

const member: Fields = {
  ID: [1, 'uint64'],
  name: [2, 'string'],
  peerURLs: [3, 'string', 'repeated'],
  clientURLs: [4, 'string', 'repeated'],
  isLearner: [5, 'bool'],
};

const status: Fields = {
  header,
  version: [2, 'string'],
  dbSize: [3, 'int64'],
  leader: [4, 'uint64'],
  raftIndex: [5, 'uint64'],
  raftTerm: [6, 'uint64'],
  raftAppliedIndex: [7, 'uint64'],
  errors: [8, 'string', 'repeated'],
  dbSizeInUse: [9, 'int64'],
  isLearner: [10, 'bool'],
};

/** The message schemas, by method name. */
export const MESSAGES: Readonly<Record<string, Messages | undefined>> = {
  Range: range,
  Put: put,
  DeleteRange: deleteRange,
  Txn: txn,
  Compact: [{ revision: [1, 'int64'] }, { header }],
  Watch: watch,
  LeaseGrant: [{ TTL: [1, 'int64'], ID: [2, 'int64'] }, lease],
  LeaseRevoke: [leaseId, { header }],
  LeaseKeepAlive: [leaseId, lease],
  LeaseTimeToLive: [
    { ...leaseId, keys: [2, 'bool'] },
    { ...lease, grantedTTL: [4, 'int64'], keys: [5, 'bytes', 'repeated'] },
  ],
  LeaseLeases: [{}, { header, leases: [2, leaseId, 'repeated'] }],
  MemberList: [{ linearizable: [1, 'bool'] }, { header, members: [2, member, 'repeated'] }],
  Status: [{}, status],
  Alarm: [{ action: [1, 'int32'] }, { header }],
  Authenticate: [{ password: [2, 'bytes'] }, { header, token: [2, 'bytes'] }],
};
