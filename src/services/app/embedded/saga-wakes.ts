/*
 * A wake is a notification that a saga has changed, so that a coordinator can react before its next poll. In an
 * embedded app, the command that changes a saga also adds the wake to a ring buffer in the replicated state, which
 * coordinators watch.
 */
import type { Clock } from '../../../core/clock.ts';
import { backOffMs, sleepInBackground } from '../../../core/waiting/index.ts';
import type { PartClient } from '../../../replication/state/client.ts';
import { counter } from '../../../replication/state/collections/counter.ts';
import { map } from '../../../replication/state/collections/map.ts';
import { defineState, type CommandState } from '../../../replication/state/define.ts';
import { EVENT, RETRY } from '../../transaction/records.ts';
import { hasEnded, type TransactionChange } from '../../transaction/store/store.ts';
import { CHANGED, ENDED, type WakeChannel, type WakeListener } from '../../transaction/store/wakes.ts';

const RING_SIZE = 256;
/** The delay after a read of the buffer, during which further wakes are batched. */
const BATCH_DELAY_MS = 10;
const BACKOFF = { backoffMs: 1000, maxBackoffMs: 30_000 };

/** The prefixes of the records that other processes write for the owner of a transaction. */
const REQUEST_RECORDS = [EVENT, RETRY];

export const wakesState = /* @__PURE__ */ defineState(
  { wakes: /* @__PURE__ */ map<number, string>(), wakeCount: /* @__PURE__ */ counter() },
  {},
  {
    countWakes: ({ wakeCount }): number => wakeCount.value,
    /** Returns the wakes in a range, or `null` if the buffer no longer has all of them. */
    readWakes({ wakes, wakeCount }, from: number, to: number): string[] | null {
      if (from > to || to > wakeCount.value || wakeCount.value - from > RING_SIZE) return null;
      return Array.from({ length: to - from }, (_, index) => wakes.get((from + index) % RING_SIZE)!);
    },
  },
);

/** Adds a wake for an applied change, if another coordinator may be waiting for it. */
export function recordWake(
  { wakes, wakeCount }: CommandState<typeof wakesState.collections>,
  id: string,
  { state = 'open', dueInMs, steps = [] }: TransactionChange,
): void {
  const hasRequest = steps.some(({ name }) => REQUEST_RECORDS.some((prefix) => name.startsWith(prefix)));
  if (!hasEnded(state) && state !== 'aborting' && dueInMs !== 0 && !hasRequest) return;
  wakes.set(wakeCount.value % RING_SIZE, (hasEnded(state) ? ENDED : CHANGED) + id);
  wakeCount.add(1);
}

/** Creates a channel that delivers the wakes from the ring buffer to a coordinator. */
export function embeddedWakes(part: PartClient<typeof wakesState>, clock: Clock, random: () => number): WakeChannel {
  const follow = async (listener: WakeListener, signal: AbortSignal): Promise<void> => {
    const calls = part.with({ signal });
    let failures = 0;
    while (!signal.aborted) {
      try {
        let lastCount: number | undefined;
        for await (const count of part.watch('countWakes', [], { signal })) {
          const wakes = lastCount === undefined ? null : await calls.readWakes(lastCount, count);
          [lastCount, failures] = [count, 0];
          // `undefined` tells the listener that wakes may have been missed, so that any saga may have changed.
          for (const wake of wakes ?? [undefined]) listener(wake);
          await sleepInBackground(clock, BATCH_DELAY_MS, signal);
        }
      } catch {
        // Safe to ignore: coordinators also poll, and report an outage themselves.
      }
      if (!signal.aborted) await sleepInBackground(clock, backOffMs(BACKOFF, ++failures, random), signal);
    }
  };
  return {
    announce() {}, // the write has already called `recordWake`
    watchAll(listener) {
      const watching = new AbortController();
      void follow(listener, watching.signal);
      return () => watching.abort();
    },
  };
}
