/**
 * Lets a reconnecting watch detect that etcd was rebuilt or restored from a backup while the watch was disconnected.
 */
import { toBase64 } from '../../../core/binary-text.ts';
import { QuorateError } from '../../../core/errors.ts';
import { hasServerErrorTag } from '../../../engines/client/errors.ts';
import type { StoreChange } from '../watches.ts';
import type { EtcdClient } from './client.ts';
import { NEWEST, type EtcdKeyCodec } from './keys.ts';
import type { RangeAnswer } from './responses.ts';

interface WatchTarget {
  readonly client: EtcdClient;
  readonly keys: EtcdKeyCodec;
  readonly prefix: string;
}

/**
 * A read at a past revision, with its expected result. Repeating it shows whether etcd still has the history that a
 * watch followed. Comparing cluster ids and revisions is not enough: a cluster that is rebuilt or restored with the
 * same settings keeps its id, and soon reaches the same revisions.
 */
export interface HistoryCheckpoint {
  readonly range: object;
  readonly isSame: (answer: RangeAnswer) => boolean;
}

/** Creates a checkpoint from the newest watched entry and the entry count, at a past revision or now. */
export function readCheckpoint(
  { client, keys, prefix }: WatchTarget,
  signal: AbortSignal,
  revision?: bigint,
): Promise<HistoryCheckpoint> {
  const range = { ...keys.startingWith(prefix), ...NEWEST, ...(revision !== undefined && { revision: `${revision}` }) };
  const summaryOf = ({ kvs: [newest] = [], count }: RangeAnswer): string =>
    [count, newest?.mod_revision, newest?.key, newest?.value].join();
  const decode = (first: RangeAnswer): HistoryCheckpoint => ({
    range: { revision: first.header.revision, ...range },
    isSame: (answer) => summaryOf(answer) === summaryOf(first),
  });
  return client.read({ path: 'kv/range', body: range, signal, decode });
}

/** Returns a checkpoint at revision `to` if the watched keys are the same there as at `from`, and otherwise `null`. */
export async function checkpointIfUnchanged(
  target: WatchTarget,
  [from, to]: readonly [bigint, bigint],
  signal: AbortSignal,
): Promise<HistoryCheckpoint | null> {
  try {
    const { range, isSame } = await readCheckpoint(target, signal, from);
    const later = { range: { ...range, revision: `${to}` }, isSame };
    return (await target.client.read({ path: 'kv/range', body: later.range, signal, decode: isSame })) ? later : null;
  } catch (error) {
    if (hasServerErrorTag(error, 'compacted') || hasServerErrorTag(error, 'future-revision')) return null;
    throw error;
  }
}

/** Creates a checkpoint from the entry that a change wrote or deleted. */
export function checkpointOf({ keys }: WatchTarget, change: StoreChange): HistoryCheckpoint {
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
 * @throws QuorateError with code `went-back` if the result differs, which means that etcd's history was replaced
 */
export async function verifyCheckpoint(
  target: WatchTarget,
  checkpoint: HistoryCheckpoint,
  signal: AbortSignal,
): Promise<HistoryCheckpoint> {
  try {
    if (await target.client.read({ path: 'kv/range', body: checkpoint.range, signal, decode: checkpoint.isSame }))
      return checkpoint;
  } catch (error) {
    if (hasServerErrorTag(error, 'compacted')) return readCheckpoint(target, signal);
    if (!hasServerErrorTag(error, 'future-revision')) throw error;
  }
  throw new QuorateError(
    'went-back',
    'the history of etcd changed during the watch, as after a restore; list the keys again',
  );
}
