/** Lets a caller that retries keep listening for the reply to a request that has timed out or was aborted. */
import type { NodeId } from '../../core/node-id.ts';

/** A request that was rejected locally, but that the peer may still answer. */
export interface LateRequest {
  readonly to: NodeId;
  /** Resolves with a successful reply. It never rejects. */
  readonly answer: Promise<unknown>;
  /** Asks the peer to stop working on the request. A reply that is already in transit still counts. */
  cancel(): void;
  /** Cancels the request, and stops listening. */
  release(): void;
}

/** Internal callbacks for one request. */
export interface RequestHooks {
  /**
   * Called when the request times out or is aborted. The callback can then wait for a late reply, and must eventually
   * call `release`.
   */
  trackLate?(request: LateRequest): void;
  /**
   * Called after sending, with a function that resends the request. The peer ignores the duplicate if it is still
   * processing the original.
   */
  onSent?(resend: () => void): void;
}

/** The late requests of one channel, by request id. */
export class LateRequests {
  readonly #replyHandlers = new Map<number, (from: NodeId, body: unknown) => void>();

  add(to: NodeId, id: number, sendCancel: () => void): LateRequest {
    let isPeerWorking = true;
    const answer = new Promise((resolve) => {
      this.#replyHandlers.set(id, (from, body) => {
        if (from !== to) return;
        isPeerWorking = false;
        resolve(body);
      });
    });
    const cancel = (): void => {
      if (isPeerWorking) sendCancel();
      isPeerWorking = false;
    };
    return { to, answer, cancel, release: () => (this.#replyHandlers.delete(id), cancel()) };
  }

  reply(from: NodeId, id: number, body: unknown): void {
    this.#replyHandlers.get(id)?.(from, body);
  }
}
