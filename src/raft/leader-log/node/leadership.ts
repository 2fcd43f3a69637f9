import type { Clock } from '../../../core/clock.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { asInterruption, asRefusal } from '../../../core/interruption.ts';
import { checkSignal, withAnySignal, PendingCalls } from '../../../core/waiting/index.ts';
import { isExpectedError } from '../../../host/driver/node-events.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { LeaderLogCommand } from '../commands.ts';
import type { LeaderLogState } from '../state.ts';

/**
 * A handle for one period ("turn") in which a node is the primary, returned by `lead`. The log gets a prefix of the
 * updates sent in this turn, in order, with no gap and no other command between them.
 *
 * If the node is still the leader, a new `lead()` costs one heartbeat round trip. To avoid `overloaded`, keep pending
 * updates below `maxUncommittedBytes`; each counts as its length plus 64 bytes.
 */
export interface Leadership<Result = unknown> extends Disposable {
  /** The term in which the node leads. Later primaries have higher terms. */
  readonly epoch: number;
  /**
   * A signal that aborts when the node's turn as primary ends; its `reason` says why. Then discard all state that you
   * computed from updates that the state machine has not applied.
   */
  readonly signal: AbortSignal;
  /**
   * Replicates an update, and resolves with the result from this node's state machine. You can send the next update
   * without awaiting this one. If an update fails for any reason, the node's turn as primary ends.
   *
   * @throws `leadership-ended`, outcome `failed`: the turn was over before this update; `cause` says why
   * @throws The same errors as `propose`
   */
  send(update: Uint8Array): Promise<Result>;
  /**
   * Ends the node's turn as primary. Updates already sent are still replicated, and the node stays leader. Closing
   * twice is harmless.
   */
  close(): void;
}

/** The parts of the node that {@link LeadershipManager} uses. */
export interface LeadershipHost<Result> {
  readonly state: LeaderLogState;
  readonly clock: Clock;
  /** @throws ClosedError when the node no longer accepts proposals */
  requireAccepting(): void;
  propose(update: Uint8Array): Promise<Result>;
  /** Resolves when this node has committed an entry of its term, and has applied all earlier proposals. */
  settle(signal: AbortSignal): Promise<void>;
  /** Waits before a retry. */
  backOff(): Promise<void>;
}

/** One period as the primary: from `lead()` until the handle is closed, an update fails or leadership is lost. */
interface Tenure {
  readonly epoch: number;
  readonly controller: AbortController;
  /** The id of the last proposal in this tenure. */
  lastId: number;
}

/**
 * Manages a node's tenures as the primary, each with one {@link Leadership} handle. At most one tenure is open at a
 * time.
 */
export class LeadershipManager<Result> {
  readonly #host: LeadershipHost<Result>;
  readonly #waiters = new PendingCalls();
  #current: Tenure | null = null;
  /** The tenure whose updates are being batched into one proposal. */
  #batchingTenure: Tenure | null = null;
  /** Counts the calls refused as `overloaded`, so that `#send` can detect a refusal synchronously. */
  #overloadCount = 0;

  constructor(host: LeadershipHost<Result>) {
    this.#host = host;
  }

  /** Waits until this node leads, no other tenure is open, and the state machine has applied all earlier entries. */
  async lead({ signal: rawSignal }: CallOptions = {}): Promise<Leadership<Result>> {
    const signal = checkSignal(rawSignal);
    const { state, clock } = this.#host;
    for (;;) {
      signal?.throwIfAborted();
      this.#host.requireAccepting();
      if (state.role !== 'leader' || this.#current !== null) {
        await this.#waiters.until({ clock, signal }, () => true);
        continue;
      }
      const tenure = (this.#current = { epoch: state.currentTerm, controller: new AbortController(), lastId: 0 });
      if (await this.#settle(tenure, signal)) return this.#createHandle(tenure);
    }
  }

  async #settle(tenure: Tenure, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      await withAnySignal([signal, tenure.controller.signal], (combinedSignal) => this.#host.settle(combinedSignal));
    } catch (error) {
      this.#end(tenure, error);
      if (signal?.aborted === true || !isExpectedError(error)) throw error;
      await this.#host.backOff();
    }
    this.roleChanged();
    return this.#current === tenure;
  }

  #createHandle(tenure: Tenure): Leadership<Result> {
    const close = (): void => this.#end(tenure, endedError(tenure, 'it was closed'));
    const send = (update: Uint8Array): Promise<Result> => this.#send(tenure, update);
    return { epoch: tenure.epoch, signal: tenure.controller.signal, send, close, [Symbol.dispose]: close };
  }

  async #send(tenure: Tenure, update: Uint8Array): Promise<Result> {
    const { signal } = tenure.controller;
    if (signal.aborted) throw alreadyEndedError(tenure);
    try {
      this.#host.requireAccepting();
      const overloads = this.#overloadCount;
      const result = this.#host.propose(update);
      // If `propose` was rejected as overloaded, end the tenure synchronously. By the time the promise rejects, the
      // caller may have sent the next update, which would enter the log without this one.
      if (this.#overloadCount > overloads) this.#end(tenure, endedError(tenure, 'too many updates are pending'));
      else this.#batchingTenure = tenure;
      return await result;
    } catch (error) {
      if (signal.aborted && isQuorateError(error, 'not-leader')) throw alreadyEndedError(tenure);
      this.#end(tenure, error);
      throw error;
    }
  }

  /** Converts a proposal with a tenure's updates to `proposeInOrder`. Returns `undefined` for other commands. */
  prepare(command: LeaderLogCommand): LeaderLogCommand | undefined {
    const tenure = this.#batchingTenure;
    if (tenure === null || command.type !== 'propose') return undefined;
    const order = { term: tenure.epoch, after: tenure.lastId };
    this.#batchingTenure = null;
    tenure.lastId = command.id;
    return { ...command, type: 'proposeInOrder', order };
  }

  /**
   * Throws while a handle from `lead()` is open. The handle's owner computes each update from the previous ones, so an
   * ordinary command in between would invalidate the later updates.
   *
   * @throws QuorateError with code `leadership-open`
   */
  requireNoTenure(): void {
    if (this.#current === null) return;
    const remedy = 'send the command through that handle, or close the handle first';
    throw new QuorateError(
      'leadership-open',
      `the leader accepts no other commands while a handle from lead() is open; ${remedy}`,
    );
  }

  /** Records that a call was refused as `overloaded`. */
  overloaded(): void {
    this.#overloadCount++;
  }

  /** Called when the node may have gained or lost leadership. */
  roleChanged(): void {
    const { role, currentTerm } = this.#host.state;
    const tenure = this.#current;
    if (tenure !== null && (role !== 'leader' || currentTerm !== tenure.epoch))
      this.#end(tenure, endedError(tenure, 'the node is no longer the leader'));
    else this.#waiters.check();
  }

  /** Called when the node has closed or failed. Rejects the waiting calls, and ends the open tenure. */
  close(reason: unknown): void {
    this.#waiters.rejectAll(reason);
    if (this.#current !== null) this.#end(this.#current, reason);
  }

  #end(tenure: Tenure, reason: unknown): void {
    if (this.#current !== tenure) return;
    this.#current = null;
    tenure.controller.abort(asInterruption(reason));
    this.#waiters.check();
  }
}

function endedError({ epoch }: Tenure, why: string, cause?: unknown): QuorateError {
  const remedy = 'discard any uncommitted state, and call lead() again';
  return new QuorateError('leadership-ended', `the leadership of epoch ${epoch} is over, since ${why}; ${remedy}`, {
    cause,
  });
}

function alreadyEndedError(tenure: Tenure): QuorateError {
  const reason = asRefusal(tenure.controller.signal.reason);
  if (isQuorateError(reason, 'closed')) return endedError(tenure, 'the node was closed', reason);
  if (isQuorateError(reason, 'node-failed')) return endedError(tenure, 'the node has failed', reason);
  return isQuorateError(reason, 'leadership-ended') ? reason : endedError(tenure, 'an earlier update failed', reason);
}
