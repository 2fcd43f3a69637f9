/**
 * Implements `TransactionStore` on a replicated state. Compatibility: each newer call has a fallback, for members that
 * still run an older release.
 */
import { isQuorateError } from '../../../base/core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../base/core/options.ts';
import { checkName } from '../../../io/sql/table.ts';
import type { Calls } from '../../../replication/state/define.ts';
import type { transactionState } from './state.ts';
import {
  checkFreshHistory,
  hasEnded,
  idToFind,
  LIST_OPTIONS,
  type StepRecord,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionStore,
} from './store.ts';
import { overdueNamesByCount, suspendByUpdates, wokenByReads } from './fallbacks.ts';

type AllCalls = Calls<typeof transactionState>;
type NewerCall = 'claimable' | 'cleanable' | 'listIds' | 'overdueNames' | 'page' | 'suspend';

/**
 * The calls of the replicated state. Compatibility: those added after release 0.2.0 are optional, because a program's
 * own wrapper may lack them.
 */
type StateCalls = Omit<AllCalls, NewerCall> &
  Partial<Pick<AllCalls, NewerCall>> &
  Pick<TransactionStore, 'restart' | 'woken'>;

/**
 * Keeps transactions in a replicated state: they need no database, and continue while a majority of the members is up.
 *
 * @param calls - the `state` property of a member or a client that was opened with {@link transactionState}
 */
export function replicatedTransactions(calls: StateCalls): TransactionStore {
  const get = async (rawId: string) => {
    const id = idToFind(rawId);
    return id === null ? null : ((await readHistories(calls, [id]))[0] ?? null);
  };
  const store: TransactionStore = {
    async create(transaction) {
      checkName('id', transaction.id);
      checkName('name', transaction.name);
      return (await calls.create(transaction)) ? null : get(transaction.id);
    },
    get,
    async claim({ owner, names, leaseMs, limit }) {
      if (limit < 1) return [];
      const maxCount = Math.floor(limit);
      const count = await withFallback(calls.claimable?.(names, maxCount), () => maxCount);
      if (count === 0) return [];
      const ids = await calls.claim(owner, names, leaseMs, count);
      return (await readHistories(calls, ids)).filter((found) => found.owner === owner);
    },
    async renew(owner, ids, leaseMs) {
      if (ids.length > 0) await calls.renew(owner, ids, leaseMs);
    },
    async update(id, token, change) {
      for (const { name } of change.steps ?? []) checkName('step', name);
      return calls.update(id, token, change);
    },
    async suspend(id, token, change, wakeOn) {
      for (const { name } of change.steps ?? []) checkName('step', name);
      return withFallback(calls.suspend?.(id, token, change, wakeOn), () =>
        suspendByUpdates(store, id, token, change, wakeOn),
      );
    },
    ...(calls.restart && {
      async restart(id, token, next) {
        checkFreshHistory(next);
        return calls.restart!(id, token, next);
      },
    }),
    woken: (waits) => withFallback(calls.woken?.(waits), () => wokenByReads(store, waits)),
    endedAmong: (ids) =>
      withFallback((calls as Pick<TransactionStore, 'endedAmong'>).endedAmong?.(ids), () => undefined),
    browse: (query) => withFallback((calls as Pick<TransactionStore, 'browse'>).browse?.(query), () => undefined),
    overdueNames: (overdueMs) =>
      withFallback(calls.overdueNames?.(overdueMs), () => overdueNamesByCount(store, overdueMs)),
    count: () => calls.count(),
    list(options = {}) {
      const { stuck = false, limit = 100 } = checkOptionKeys('list', options, LIST_OPTIONS);
      const count = limit > 0 ? Math.floor(limit) : limit;
      if (count === 0) return Promise.resolve([]);
      return withFallback(hasPages(calls) ? listInPages(calls, stuck, count) : undefined, () =>
        calls.list(stuck, count),
      );
    },
    async clean(olderThanMs, limit = 1000) {
      checkNumber('olderThanMs', olderThanMs, { min: 0 });
      checkNumber('limit', limit, { min: 1 });
      return (await withFallback(calls.cleanable?.(olderThanMs), () => true)) ? calls.clean(olderThanMs, limit) : 0;
    },
  };
  return store;
}

/** Compatibility: falls back if the members run an older release, which lacks the function that was called. */
async function withFallback<Result>(
  call: Promise<Result> | undefined,
  fallback: () => Result | Promise<Result>,
): Promise<Result> {
  if (call === undefined) return fallback();
  return call.catch((error: unknown) => {
    if (isQuorateError(error, 'unknown-function') || isQuorateError(error, 'command-unavailable')) return fallback();
    throw error;
  });
}

type PageCalls = Pick<AllCalls, 'listIds' | 'page'>;

function hasPages(calls: StateCalls): calls is StateCalls & PageCalls {
  return calls.page !== undefined && calls.listIds !== undefined;
}

function readHistories(calls: StateCalls, ids: readonly string[]): Promise<TransactionHistory[]> {
  return withFallback(hasPages(calls) ? readPages(calls, ids, { withSteps: true }) : undefined, async () => {
    const found: TransactionHistory[] = [];
    for (const id of ids) found.push(...(await calls.get([id]))); // several histories may not fit in one message
    return found;
  });
}

async function listInPages(calls: PageCalls, stuck: boolean, limit: number): Promise<TransactionRecord[]> {
  const found = await readPages(calls, await calls.listIds(stuck, limit), { withSteps: false });
  const isStillListed = ({ state, problem }: TransactionRecord): boolean =>
    !hasEnded(state) && (!stuck || problem !== null);
  return found.filter(isStillListed).map(({ steps: _, ...record }) => record);
}

/**
 * Reads transactions page by page. The read is not atomic, but steps are append-only, so none that existed when a
 * transaction's record was read is missed. Only a `restart` between two pages removes steps; the record then has a
 * stale token, so the store rejects any write based on it.
 */
async function readPages(
  calls: PageCalls,
  ids: readonly string[],
  { withSteps }: { readonly withSteps: boolean },
): Promise<TransactionHistory[]> {
  const found: (TransactionRecord & { readonly steps: StepRecord[] })[] = [];
  let remaining = ids;
  let fromStep: string | null = null;
  while (remaining.length > 0) {
    const { items, next } = await calls.page(remaining, withSteps, fromStep);
    for (const item of items) {
      if ('id' in item) found.push({ ...item, steps: [] });
      else found.at(-1)!.steps.push(item);
    }
    if (next === null) break;
    remaining = remaining.slice(next.at);
    fromStep = next.step;
  }
  return found;
}
