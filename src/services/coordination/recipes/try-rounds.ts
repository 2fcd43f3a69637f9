/**
 * Batches the non-blocking lock calls of one process, such as `tryLock`, into rounds. Each round reads once how many
 * more holders the lock admits, and lets only that many calls write a ticket (a key in the lock's queue). The other
 * calls resolve with `null`, so they neither fill the queue nor overload the store.
 */
import { waitAtMost } from '../../../core/waiting/index.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore } from '../store.ts';
import { WaitQueue, type Waiter } from './wait-queue.ts';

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

type Call = Attempt<unknown> & Waiter;

export class Round {
  /** The calls that are not settled, and have not started to write a ticket. A round is short, so it needs no limit. */
  readonly calls: WaitQueue<Call> = new WaitQueue<Call>(
    'a round',
    () => this.calls.size === 0 && this.reading?.abort(),
    Infinity,
  );
  /** Cancels the read when all calls have left. */
  reading?: AbortController;
}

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
    const byKind = internalsOf(store).rounds;
    const round = byKind.get(kind) ?? new Round();
    round.calls.add({ ...attempt, resolve, reject });
    if (byKind.has(kind)) return;
    void (async () => {
      for (let next = round; next.calls.size > 0; next = byKind.get(kind)!) {
        byKind.set(kind, new Round());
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
    const free = await calls.first!.countFree(round.reading.signal);
    const answered = await Promise.all(calls.take(free).map(take));
    // If a write failed, the lock may still be free, so the remaining calls try too. They run concurrently, so that
    // their timeouts do not add up.
    if (answered.includes(false)) await Promise.all(calls.take().map(take));
    for (const call of calls.take()) call.resolve(null);
  } catch (error) {
    for (const call of calls.take()) call.reject(error);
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
