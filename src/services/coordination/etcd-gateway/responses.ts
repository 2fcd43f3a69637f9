/** Converts the embedded store's results to etcd's response messages. */
import type { KeyRow, RangeResult } from '../embedded/read.ts';
import { minBytesOf } from '../embedded/result-size.ts';
import type { OperationResult, TransactionResult } from '../embedded/transaction.ts';

/**
 * A response with the fields of etcd's `.proto` file, in their order, ready to be written as JSON or as Protobuf. Bytes
 * are binary strings, and lease ids are decimal strings.
 */
export interface EtcdResponse {
  readonly header: { readonly revision: number };
  readonly [field: string]: unknown;
}

/** Builds a response whose header has the given revision. */
export function responseAt(revision: number, fields?: object): EtcdResponse {
  return { header: { revision }, ...fields };
}

/** The approximate size of a field name. */
const FIELD_BYTES = 16;

/** Estimates the size of a response, or of part of a response. Stops counting above `maxBytes`. */
export function sizeOf(value: unknown, maxBytes = Infinity): number {
  return minBytesOf(value, maxBytes, FIELD_BYTES);
}

/** Converts a row to etcd's `KeyValue` message. */
export function keyValue([key, [value, created, modified, version, lease]]: KeyRow): object {
  return { key, create_revision: created, mod_revision: modified, version, value, lease: lease || undefined };
}

export function fromRange({ rows, count, more }: RangeResult, revision: number): EtcdResponse {
  return responseAt(revision, { kvs: rows.map(keyValue), more: more && rows.length > 0, count });
}

export function fromTransaction({ succeeded, results, revision }: TransactionResult): EtcdResponse {
  const responses = results.map((result) => ({ [responseNames[result.type]]: fromOperation(result, revision) }));
  return responseAt(revision, { succeeded, responses });
}

const responseNames = {
  range: 'response_range',
  put: 'response_put',
  delete: 'response_delete_range',
  transaction: 'response_txn',
};

export function fromOperation(result: OperationResult, revision: number): EtcdResponse {
  switch (result.type) {
    case 'range':
      return fromRange(result.result, revision);
    case 'put':
      return responseAt(revision, result.previous === null ? {} : { prev_kv: keyValue(result.previous) });
    case 'delete':
      return responseAt(revision, { deleted: result.count, prev_kvs: result.previous.map(keyValue) });
    case 'transaction':
      return { ...fromTransaction(result.result), header: { revision } };
  }
}
