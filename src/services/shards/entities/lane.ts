import { isOwnTimeout, rejectWithCallerStack } from '../../../core/caller-stack.ts';
import type { Cancel } from '../../../core/clock.ts';
import { meaningOf } from '../../../core/error-meaning.ts';
import { isQuorateError, OverloadedError, TimeoutError } from '../../../core/errors.ts';
import { asRefusal } from '../../../core/interruption.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import { watchTimeout } from '../../../core/waiting/index.ts';
import { markCallError } from '../../../traffic/rpc/errors.ts';
import { isQueueFull } from '../../../traffic/rpc/queue-retries.ts';
import type { ListedOwner } from '../layout.ts';
import type { Caller } from './caller.ts';
import type { NestedCalls, Turn } from './turn.ts';
import { HEADS, MAX_CALLS, unpack, type CallInput, type ProbeInput } from './wire.ts';

/** A call that has not been answered. */
export interface LaneCall extends PromiseWithResolvers<unknown> {
  readonly method: string;
  readonly args: readonly unknown[];
  readonly turn: Turn | undefined;
  readonly signal: AbortSignal | undefined;
  readonly timeoutMs: number;
  readonly deadline: number;
  /** Stops watching the timeout and the signal. Set while the call waits to be sent. */
  cancelWait?: Cancel | undefined;
}

/**
 * Keeps the calls from one caller to one key in order. They are sent without waiting for answers, and each names the
 * attempt before it, so that the owner refuses all calls behind a refused one. The lane then pauses until none is in
 * flight, and sends the rest again.
 */
export class Lane implements NestedCalls {
  readonly #caller: Caller;
  readonly #id: string;
  readonly #key: string;
  readonly #shard: number;
  readonly #calls = new Set<LaneCall>();
  #owner: ListedOwner | undefined;
  #inFlight = 0;
  #lastAttempt = 0;
  #state: 'sending' | 'refused' | 'backing-off' = 'sending';
  #failures = 0;
  #refusal: unknown;

  constructor(caller: Caller, id: string, key: string, shard: number) {
    this.#caller = caller;
    this.#id = id;
    this.#key = key;
    this.#shard = shard;
  }

  add(call: LaneCall): void {
    const { name, maxQueued } = this.#caller.settings;
    if (this.#state !== 'sending' && this.#calls.size - this.#inFlight > maxQueued)
      return this.#reject(call, new OverloadedError(`the queue of calls for ${name}/${this.#key}`, maxQueued));
    this.#calls.add(call);
    call.turn?.calls.add(this);
    this.#sendOrHold(call, call.timeoutMs);
    this.#continue();
  }

  async probe(chain: readonly string[], path: readonly string[]): Promise<readonly string[] | null> {
    if (this.#inFlight === 0) return null;
    const { owners, settings } = this.#caller;
    const input: ProbeInput = { key: this.#key, chain, path };
    const answer = owners.send(this.#shard, this.#owner!, { head: HEADS.probe, input }, settings.timeoutMs);
    return answer.catch(() => null) as Promise<readonly string[] | null>; // the calls still have their timeouts
  }

  #sendOrHold(call: LaneCall, leftMs: number): void {
    const caller = this.#caller;
    if (this.#state === 'sending') {
      this.#owner = caller.shards.listedOwner(this.#shard);
      if (this.#owner === undefined) this.#state = 'refused';
    }
    if (this.#state !== 'sending') return this.#hold(call);
    const { method, args, turn, signal } = call;
    const after = this.#inFlight++ === 0 ? 0 : this.#lastAttempt;
    const id = (this.#lastAttempt = caller.nextId());
    const input: CallInput = turn
      ? [this.#key, method, args, id, after, turn.chain, turn.holdsUpMove]
      : [this.#key, method, args, id, after];
    caller.owners.send(this.#shard, this.#owner!, { head: HEADS.call, input, signal }, leftMs).then(
      (output) => this.#answered(call, output),
      (error: unknown) => this.#failed(call, error),
    );
  }

  #answered(call: LaneCall, output: unknown): void {
    this.#inFlight--;
    this.#failures = 0;
    this.#remove(call);
    try {
      call.resolve(unpack(output));
    } catch (error) {
      this.#reject(call, withUnknownOutcome(error));
    }
    this.#continue();
  }

  #failed(call: LaneCall, error: unknown): void {
    this.#inFlight--;
    if (error !== call.signal?.reason && wasNotTaken(error)) {
      [this.#state, this.#refusal] = ['refused', error];
      this.#hold(call);
    } else this.#reject(call, error);
    this.#continue();
  }

  /** Lets a call wait in the lane, for as long as its timeout and its signal allow. */
  #hold(call: LaneCall): void {
    const { shards, settings } = this.#caller;
    const { signal, deadline, timeoutMs } = call;
    if (signal?.aborted === true) return this.#reject(call, signal.reason);
    const expire = (): void => {
      const options = { outcome: 'failed', cause: this.#refusal } as const;
      if (this.#owner === undefined) this.#reject(call, shards.noOwnerError(this.#shard, timeoutMs));
      else this.#reject(call, new TimeoutError(`the owner of ${settings.name}/${this.#key}`, timeoutMs, options));
    };
    const limit = { clock: shards.clock, timeoutMs: Math.max(0, deadline - shards.clock.now()), signal };
    call.cancelWait = watchTimeout(limit, expire, (reason) => this.#reject(call, reason));
  }

  #remove(call: LaneCall): void {
    this.#calls.delete(call);
    if (this.#calls.size === 0) call.turn?.calls.delete(this);
  }

  #reject(call: LaneCall, error: unknown): void {
    this.#remove(call);
    call.cancelWait?.();
    if (error !== call.signal?.reason) markCallError(error);
    if (isOwnTimeout(error, call.signal)) call.resolve(rejectWithCallerStack(error));
    else call.reject(error);
  }

  /** Once no call is in flight, ends the lane, or sends its waiting calls again. */
  #continue(): void {
    if (this.#inFlight > 0 || this.#state === 'backing-off') return;
    if (this.#calls.size === 0) return this.#caller.removeLane(this.#id);
    void this.#resume();
  }

  async #resume(): Promise<void> {
    const caller = this.#caller;
    this.#state = 'backing-off';
    try {
      await caller.backOff(this.#shard, this.#owner, ++this.#failures, MAX_CALLS);
    } catch (error) {
      for (const call of this.#calls) this.#reject(call, asRefusal(error));
    }
    this.#state = 'sending';
    for (const call of this.#calls) {
      call.cancelWait = void call.cancelWait!();
      this.#sendOrHold(call, call.deadline - caller.shards.clock.now());
    }
    this.#continue();
  }
}

/** Whether an attempt certainly did not reach its entity, and may do so later. */
function wasNotTaken(error: unknown): boolean {
  if (!isQuorateError(error) || error.outcome !== 'failed') return false;
  return meaningOf(error).kind === 'not-taken' || isQueueFull(error);
}
