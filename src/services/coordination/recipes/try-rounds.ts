/**
 * Serves the calls of one process that do not wait, such as `tryLock`, in rounds. A round reads once, and only the
 * calls that fit write tickets. So refused calls neither fill the lock's queue nor overload the store.
 */
import { sharedWeakMap } from '../../../base/core/copies.js';
import { onAbort } from '../../../base/waiting/index.js';

/** A call that does not wait. */
export interface Attempt<Result> {
  readonly signal: AbortSignal | undefined;
  /** Reads how many more callers the lock admits. */
  readonly countFree: (signal: AbortSignal) => Promise<number>;
  /** Writes a ticket. Calls `onRefused` before any cleanup, which in an outage would delay the next round. */
  readonly take: (onRefused: () => void) => Promise<Result | null>;
}

interface Call extends Attempt<unknown> {
  readonly unwatch: (() => void) | undefined;
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

interface Rounds {
  /** The calls that have neither an outcome nor a ticket. */
  readonly calls: Set<Call>;
  /** The calls that share the current read, which is cancelled when all of them have left. */
  reading?: { readonly calls: Set<Call>; readonly controller: AbortController };
}

const roundsByStore = /* @__PURE__ */ sharedWeakMap<object, Map<string, Rounds>>('tryRounds');

/**
 * Runs an attempt in the next round, so that its answer never comes from a read that began before the call.
 *
 * @param kind - equal for attempts that can share `countFree`
 */
export function tryInRound<Result>(store: object, kind: string, attempt: Attempt<Result>): Promise<Result | null> {
  return new Promise<Result | null>((resolve, reject) => {
    const { signal } = attempt;
    signal?.throwIfAborted();
    const byKind = roundsByStore.get(store) ?? new Map<string, Rounds>();
    roundsByStore.set(store, byKind);
    const rounds: Rounds = byKind.get(kind) ?? { calls: new Set() };
    const leave = (): void => {
      remove(rounds, call).reject(signal?.reason);
      const { reading } = rounds;
      if (reading?.calls.delete(call) === true && reading.calls.size === 0) reading.controller.abort();
    };
    const call: Call = { ...attempt, unwatch: signal && onAbort(signal, leave), resolve, reject };
    rounds.calls.add(call);
    if (byKind.has(kind)) return;
    byKind.set(kind, rounds);
    void (async () => {
      while (rounds.calls.size > 0) await runRound(rounds);
      byKind.delete(kind);
    })();
  });
}

async function runRound(rounds: Rounds): Promise<void> {
  const { calls, controller } = (rounds.reading = { calls: new Set(rounds.calls), controller: new AbortController() });
  try {
    const [first] = calls;
    const free = await first!.countFree(controller.signal);
    const ordered = [...calls];
    const answered = await Promise.all(ordered.slice(0, free).map((call) => take(remove(rounds, call))));
    // After a failed write the lock may still be free, so the other calls stay for the next round.
    if (answered.includes(false)) return;
    for (const call of ordered.slice(free)) remove(rounds, call).resolve(null);
  } catch (error) {
    for (const call of calls) remove(rounds, call).reject(error);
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

function remove(rounds: Rounds, call: Call): Call {
  if (rounds.calls.delete(call)) call.unwatch?.();
  return call;
}
