/*
 * The saga state of an embedded app keeps within a memory quota by compacting finished sagas. Compacting a saga drops
 * its bulky data, but keeps its id and outcome. These collections track the quota.
 *
 * A compacted saga stays in `rows` (all sagas) and `ended` (finished sagas by end time), and counts towards `sagaBytes`.
 */
import { sum } from '../../../core/arithmetic.ts';
import { QuorateError } from '../../../core/errors.ts';
import type { Usage } from '../../../replication/state/capacity.ts';
import { counter } from '../../../replication/state/collections/counter.ts';
import { orderedMap } from '../../../replication/state/collections/ordered-map.ts';
import { defineState, type AnyState, type CommandState, type QueryState } from '../../../replication/state/define.ts';
import { fitsReserve, isSmallTenant } from '../../engine-client/reserve.ts';
import { checksumOf } from '../../transaction/checksum.ts';
import { compactEvent } from '../../transaction/coordinator/events.ts';
import type { StoredStepOutcome, StoredEvent, StoredRun } from '../../transaction/coordinator/history.ts';
import { EVENT, isFailure, parseStoredName, RUN } from '../../transaction/records.ts';
import {
  countBytes,
  timeKey,
  ROW_BYTES,
  stepBytes,
  stepKeyRange,
  transactionState,
} from '../../transaction/store/state.ts';
import { hasEnded, type NewTransaction, type TransactionChange } from '../../transaction/store/store.ts';
import { recordWake, wakesState } from './saga-wakes.ts';

const quotaCollections = {
  sagaBytes: /* @__PURE__ */ counter(),
  bytesByName: /* @__PURE__ */ orderedMap<string, number>(),
  /**
   * An index of the finished sagas that can still be compacted: maps a compaction stage and the saga's key in `ended`
   * to the bytes that the stage would free.
   */
  compactable: /* @__PURE__ */ orderedMap<[stage: number, endedKey: string], number>(),
  /** The sum of `compactable`. */
  compactableBytes: /* @__PURE__ */ counter(),
  /** The sagas that ended before this time have been added to `compactable`. */
  indexedUntil: /* @__PURE__ */ counter(),
};

type Collections = typeof transactionState.collections & typeof quotaCollections;
type Sagas = CommandState<Collections>;

/**
 * A finished saga is compacted in two stages: first its step results are dropped, then its input and event values.
 */
const [STEPS, PAYLOADS] = [0, 1];

/** Inputs up to this length are kept, because replacing them with a checksum would save no space. */
const MAX_KEPT_INPUT_LENGTH = 48;

/**
 * The fixed overhead that a finished saga counts against the quota, instead of `ROW_BYTES`. It is deliberately below
 * the real heap use, so that the ids of a week's sagas fit.
 */
const ENDED_ROW_BYTES = 160;

/** The maximum number of entries that one command adds or removes when it repairs a stale `compactable` index. */
const BATCH_SIZE = 250;

const REMEDY =
  'finish or abort open sagas, lower keepMs of the option coordinator, use smaller inputs and results, or raise maxBytes';

/**
 * The state of sagas. At `maxBytes` it compacts finished sagas, and refuses new ones if that is not enough. Sagas that
 * have started can always finish.
 */
export function sagasState(maxBytes: number): AnyState {
  const { collections, commands, queries } = transactionState;
  return defineState(
    { ...collections, ...quotaCollections, ...wakesState.collections },
    {
      ...commands,
      create(state, transaction: NewTransaction): boolean {
        if (!state.rows.has(transaction.id)) ensureCapacity(state, transaction, maxBytes);
        return commands.create(state, transaction);
      },
      update(state, id: string, token: number, change: TransactionChange): boolean {
        if (!commands.update(state, id, token, change)) return false;
        recordWake(state, id, change);
        if (change.state === undefined || !hasEnded(change.state)) return true;
        addToIndex(state, timeKey(state.context.time, id), id);
        repairIndex(state);
        return true;
      },
      clean(state, olderThanMs: number, limit: number): number {
        const count = commands.clean(state, olderThanMs, limit);
        unindexDeleted(state, count + BATCH_SIZE);
        repairIndex(state);
        return count;
      },
    },
    {
      ...queries,
      ...wakesState.queries,
      cleanable: (state, olderThanMs: number): boolean => queries.cleanable(state, olderThanMs) || isIndexStale(state),
      usage(state): Usage {
        const used = Math.max(usedBytes(state) - state.compactableBytes.value, state.ended.size * ENDED_ROW_BYTES);
        return { resource: 'sagas', used, limit: maxBytes, remedy: REMEDY };
      },
    },
  );
}

/** Stored format: whether `repairIndex` has work left. */
function isIndexStale({ compactable, ended, indexedUntil }: QueryState<Collections>): boolean {
  const [unindexed] = ended.keys({ from: timeKey(indexedUntil.value + 1, '') });
  const hasDeleted = (stage: number): boolean => {
    const [key] = compactable.keys({ prefix: [stage] });
    return key !== undefined && !ended.has(key[1]);
  };
  return unindexed !== undefined || [STEPS, PAYLOADS].some(hasDeleted);
}

function usedBytes({ sagaBytes, ended }: QueryState<Collections>): number {
  return sagaBytes.value - ended.size * (ROW_BYTES - ENDED_ROW_BYTES);
}

/** Compacts the oldest finished sagas until there is space. @throws QuorateError with code `store-full` */
function ensureCapacity(state: Sagas, { name, input }: NewTransaction, maxBytes: number): void {
  if (usedBytes(state) < maxBytes) return;
  repairIndex(state);
  const bytes = ROW_BYTES + input.length;
  // If usage is far above the limit, free only a bounded amount, and leave the rest to later commands.
  const target = Math.max(maxBytes, usedBytes(state) - BATCH_SIZE * bytes);
  for (const key of state.compactable.keys()) {
    const id = state.ended.get(key[1]);
    if (id !== undefined) compact(state, id, key[0]);
    removeFromIndex(state, key);
    if (usedBytes(state) < target) return;
  }
  const bytesOfName = state.bytesByName.get(parseStoredName(name).name) ?? 0;
  // Saga names that use little space ("small tenants") may use a reserve above the quota. A large tenant can exceed the
  // quota too, because steps are never refused. Cap the usage, so that this excess does not consume the reserve.
  const smallTenantBytes = sum([...state.bytesByName.values()].filter((size) => isSmallTenant(maxBytes, size)));
  if (fitsReserve(maxBytes, Math.min(usedBytes(state), maxBytes + smallTenantBytes) + bytes, bytesOfName + bytes))
    return;
  throw new QuorateError('store-full', `open and finished sagas fill their ${maxBytes} bytes; ${REMEDY}`);
}

/** Stored format: release 0.3 kept no index. Indexes a batch of the sagas that it finished, and unindexes deleted ones. */
function repairIndex(state: Sagas): void {
  const { ended, rows, indexedUntil, context } = state;
  let until = context.time;
  let remaining = BATCH_SIZE;
  if (until <= indexedUntil.value) return;
  unindexDeleted(state, BATCH_SIZE);
  for (const [endedKey, id] of ended.entries({ from: timeKey(indexedUntil.value, ''), to: timeKey(until, '') })) {
    if (remaining-- <= 0 && rows.get(id)!.at > indexedUntil.value) {
      until = rows.get(id)!.at;
      break;
    }
    if (!state.compactable.has([STEPS, endedKey])) addToIndex(state, endedKey, id);
  }
  indexedUntil.add(Math.floor(until) - indexedUntil.value);
}

function addToIndex(state: Sagas, endedKey: string, id: string): void {
  for (const stage of [STEPS, PAYLOADS]) {
    if (state.compactable.has([stage, endedKey])) continue;
    const { bytes } = planCompaction(state, id, stage);
    if (bytes === 0) continue;
    state.compactable.set([stage, endedKey], bytes);
    state.compactableBytes.add(bytes);
  }
}

function removeFromIndex({ compactable, compactableBytes }: Sagas, key: readonly [number, string]): void {
  compactableBytes.add(-compactable.get([...key])!);
  compactable.delete([...key]);
}

function unindexDeleted(state: Sagas, limit: number): void {
  for (const stage of [STEPS, PAYLOADS]) {
    let remaining = limit;
    for (const key of state.compactable.keys({ prefix: [stage] })) {
      if (remaining-- === 0 || state.ended.has(key[1])) break;
      removeFromIndex(state, key);
    }
  }
}

/** Plans one compaction stage of a finished saga: the changes, and the bytes that they free. */
function planCompaction({ rows, steps }: QueryState<Collections>, id: string, stage: number) {
  const { input, state } = rows.get(id)!;
  const dropsInput = stage === PAYLOADS && input.length > MAX_KEPT_INPUT_LENGTH;
  const records = new Map<string, string | null>();
  let bytes = dropsInput ? input.length : 0;
  for (const [key, value] of steps.entries(stepKeyRange(id))) {
    const name = key.slice(id.length + 1);
    if (stage !== (name.startsWith(EVENT) ? PAYLOADS : STEPS)) continue;
    const compacted = compactRecord(name, value, state === 'committed');
    const freed = compacted === null ? stepBytes(key, value) : value.length - compacted.length;
    if (freed <= 0) continue;
    records.set(key, compacted);
    bytes += freed;
  }
  return { dropsInput, records, bytes };
}

/**
 * Returns the compacted form of a saga's stored record, or `null` to delete it. Two things survive: received events,
 * which `send` needs to detect a redelivery, and the failed steps of a committed saga, which `decisionOf` reads.
 */
function compactRecord(name: string, value: string, isCommitted: boolean): string | null {
  try {
    if (name.startsWith(EVENT)) return JSON.stringify(compactEvent(JSON.parse(value) as StoredEvent));
    if (name === RUN) {
      const run = JSON.parse(value) as StoredRun;
      return run.received.length === 0 ? null : JSON.stringify({ ...run, input: undefined });
    }
    if (!isCommitted || !isFailure(value)) return null;
    return JSON.stringify({ error: { code: (JSON.parse(value) as StoredStepOutcome).error?.code } });
  } catch {
    return value; // other users of the store may write any string
  }
}

function compact(state: Sagas, id: string, stage: number): void {
  const row = state.rows.get(id)!;
  const { dropsInput, records, bytes } = planCompaction(state, id, stage);
  for (const [key, compacted] of records) {
    if (compacted === null) state.steps.delete(key);
    else state.steps.set(key, compacted);
  }
  if (dropsInput) state.rows.set(id, { ...row, input: '', inputChecksum: checksumOf(row.input) });
  countBytes(state, row.name, -bytes);
}
