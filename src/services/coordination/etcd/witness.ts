import { toBase64 } from '../../../base/core/binary-text.js';
import { QuorateError } from '../../../base/core/errors.js';
import { isRefusal } from '../../../io/client/errors.js';
import type { StoreChange } from '../watches.js';
import type { RangeAnswer } from './answers.js';
import type { EtcdClient } from './client.js';
import { NEWEST, type Keys } from './keys.js';

interface Watched {
  readonly client: EtcdClient;
  readonly keys: Keys;
  readonly prefix: string;
}

/**
 * A read at a past revision, with its expected result. Repeating it shows whether etcd still has the history that a
 * watch followed. A cluster that is rebuilt or restored with the same settings has the same id, and soon the same
 * revisions.
 */
export interface Witness {
  readonly range: object;
  readonly isSame: (answer: RangeAnswer) => boolean;
}

/** Creates a checkpoint from the newest watched entry and the entry count. */
export function findWitness({ client, keys, prefix }: Watched, signal: AbortSignal): Promise<Witness> {
  const range = { ...keys.startingWith(prefix), ...NEWEST };
  const summaryOf = ({ kvs: [newest] = [], count }: RangeAnswer): string =>
    [count, newest?.mod_revision, newest?.key, newest?.value].join();
  const decode = (first: RangeAnswer): Witness => ({
    range: { ...range, revision: first.header.revision },
    isSame: (answer) => summaryOf(answer) === summaryOf(first),
  });
  return client.read({ path: 'kv/range', body: range, signal, decode });
}

/** Creates a checkpoint from the entry that a change wrote or deleted. */
export function witnessOf({ keys }: Watched, change: StoreChange): Witness {
  if (change.type === 'delete') {
    const range = { key: keys.encode(change.key), revision: `${change.revision - 1n}` };
    return { range, isSame: ({ kvs = [] }) => kvs.length > 0 };
  }
  const { key, revision, bytes } = change.entry;
  return {
    range: { key: keys.encode(key), revision: `${revision}` },
    isSame: ({ kvs: [kv] = [] }) => kv?.mod_revision === `${revision}` && (kv.value ?? '') === toBase64(bytes),
  };
}

/**
 * Repeats a checkpoint's read. Resolves with the same checkpoint, or a new one if it was compacted.
 *
 * @throws QuorateError with code `went-back`
 */
export async function confirm(watched: Watched, witness: Witness, signal: AbortSignal): Promise<Witness> {
  try {
    if (await watched.client.read({ path: 'kv/range', body: witness.range, signal, decode: witness.isSame }))
      return witness;
  } catch (error) {
    if (isRefusal(error, 'compacted')) return findWitness(watched, signal);
    if (!isRefusal(error, 'future-revision')) throw error;
  }
  throw new QuorateError(
    'went-back',
    'the history of etcd changed during the watch, as after a restore; list the keys again',
  );
}
