/**
 * Batches the non-blocking lock calls of one process, such as `tryLock`, into rounds. Each round reads once how many
 * more holders the lock admits, and lets only that many calls write a ticket (a key in the lock's queue). The other
 * calls resolve with `null`, so they neither fill the queue nor overload the store.
 */
import { sharedWeakMap } from '../../../base/core/copies.js';
import { onAbort, waitAtMost } from '../../../base/waiting/index.js';
import type { CoordinationStore } from '../store.js';

/** How long a round may delay the next, in milliseconds, so that a hung request does not block later calls. */
const MAX_ROUND_MS = 100;

/** A non-blocking attempt to take a lock. */
export interface Attempt<Result> {
  readonly signal: AbortSignal | undefined;
  /** Reads how many more callers the lock admits. */
  readonly countFree: (signal: AbortSignal) => Promise<number>;
  /**
   * Writes a ticket. If the lock is taken, calls `onRefused` before deleting the ticket, so that the next round does
   * not wait for the deletion.
   */
  readonly take: (onRefused: () => void) => Promise<Result | null>;
}

interface Call extends Attempt<unknown> {
  readonly unwatch: (() => void) | undefined;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

interface Round {
  /** The calls that are not settled, and have not started to write a ticket. */
  readonly calls: Set<Call>;
  /** Cancels the read when all calls have left. */
  reading?: AbortController;
}

/** The round that new calls join, by store and then by kind. */
const roundsByStore = /* @__PURE__ */ sharedWeakMap<object, Map<string, Round>>('tryRounds');

/**
 * Runs an attempt in the next round, so that its answer never comes from a read that began before the call.
 *
 * @param kind - equal for attempts that can share `countFree`
 */
export function tryInRound<Result>(
  store: CoordinationStore,
  kind: string,
  attempt: Attempt<Result>,
): Promise<Result | null> {
  return new Promise<Result | null>((resolve, reject) => {
    const { signal } = attempt;
    signal?.throwIfAborted();
    const byKind = roundsByStore.get(store) ?? new Map<string, Round>();
    roundsByStore.set(store, byKind);
    const round: Round = byKind.get(kind) ?? { calls: new Set() };
    const leave = (): void => {
      remove(round, call).reject(signal?.reason);
      if (round.calls.size === 0) round.reading?.abort();
    };
    const call: Call = { ...attempt, unwatch: signal && onAbort(signal, leave), resolve, reject };
    round.calls.add(call);
    if (byKind.has(kind)) return;
    void (async () => {
      for (let next = round; next.calls.size > 0; next = byKind.get(kind)!) {
        byKind.set(kind, { calls: new Set() });
        await waitAtMost({ clock: store.clock, timeoutMs: MAX_ROUND_MS }, runRound(next));
      }
      byKind.delete(kind);
    })();
  });
}

async function runRound(round: Round): Promise<void> {
  const { calls } = round;
  round.reading = new AbortController();
  try {
    const [first] = calls;
    const free = await first!.countFree(round.reading.signal);
    const answered = await Promise.all([...calls].slice(0, free).map((call) => take(remove(round, call))));
    // If a write failed, the lock may still be free, so the remaining calls try too. They run concurrently, so that
    // their timeouts do not add up.
    if (answered.includes(false)) await Promise.all([...calls].map((call) => take(remove(round, call))));
    for (const call of calls) remove(round, call).resolve(null);
  } catch (error) {
    for (const call of calls) remove(round, call).reject(error);
  }
}

/** Lets a call write its ticket. Resolves with `true` once it is granted or refused, and with `false` if it fails. */
function take(call: Call): Promise<boolean> {
  return new Promise((resolve) => {
    const taking = call.take(() => resolve(true));
    call.resolve(taking);
    taking.then(
      () => resolve(true),
      () => resolve(false),
    );
  });
}

function remove(round: Round, call: Call): Call {
  if (round.calls.delete(call)) call.unwatch?.();
  return call;
}
