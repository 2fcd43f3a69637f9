import { expect, it } from 'vitest';
import { MAX_OPERATIONS } from '../../../../src/services/coordination/embedded/transaction.ts';
import { JsonFields } from '../../../../src/services/coordination/etcd-gateway/json.ts';
import { toTransaction, toWatchRequest } from '../../../../src/services/coordination/etcd-gateway/requests.ts';

const key = btoa('a');

it.each([
  null,
  5,
  {},
  { request_put: { key: 1234 } },
  { request_put: { key, prev_kv: 'false' } },
  { request_put: { key, lease: `${2n ** 63n}` } },
  { request_txn: { compare: {} } },
])('a transaction with the step %j is malformed', (step) => {
  expect(() => toTransaction(new JsonFields({ success: [step] }))).toThrow(
    expect.objectContaining({ code: 'malformed' }),
  );
});

it.each(['success', 'failure'])(
  '`toTransaction` rejects nesting deeper than `MAX_OPERATIONS` in the %s branch',
  (branch) => {
    const nested = (depth: number): object => (depth === 0 ? {} : { [branch]: [{ request_txn: nested(depth - 1) }] });
    expect(() => toTransaction(new JsonFields(nested(MAX_OPERATIONS)))).not.toThrow();
    expect(() => toTransaction(new JsonFields(nested(MAX_OPERATIONS + 1)))).toThrow('too many operations');
  },
);

it.each([
  [{ cancel_request: { watch_id: 7 } }, { cancel: 7n }],
  [{ progress_request: {} }, 'progress'],
  [{}, undefined],
])('`toWatchRequest` parses %j', (request, expected) => {
  expect(toWatchRequest(new JsonFields(request), true)).toEqual(expected);
});

it.each([true, false])(
  '`toWatchRequest` keeps watch options, and allows fragments only if the stream does (%s)',
  (takesFragments) => {
    const create_request = { key, watch_id: 7, filters: [1], fragment: true, progress_notify: true };
    expect(toWatchRequest(new JsonFields({ create_request }), takesFragments)).toMatchObject({
      create: { id: 7n, filters: new Set(['NODELETE']), progressNotify: true, allowsFragments: takesFragments },
    });
  },
);
