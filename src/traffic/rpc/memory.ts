import type { Clock } from '../../core/clock.ts';
import type { QuorateError } from '../../core/errors.ts';
import { RequestError } from '../../host/requests/request.ts';
import { Budget, type BudgetHolder } from './budget.ts';

/**
 * The maximum number of requests that may wait for memory. A limit is needed because even a waiting request holds data
 * in its stream's buffers.
 */
const MAX_WAITING = 2048;

/** The memory that the calls of a server share for their large messages. */
export class MessageMemory {
  readonly receiving: Budget;
  readonly sending: Budget;

  constructor(clock: Clock, maxBytes?: number) {
    this.receiving = new Budget('receiving', clock, maxBytes);
    this.sending = new Budget('sending', clock, maxBytes);
  }
}

/** A call's memory reservation for the message that it is reading. */
export class InputQuota implements BudgetHolder {
  readonly connection: object;
  readonly budget: Budget;
  readonly stalled: () => void;

  constructor(memory: MessageMemory, connection: object, onStalled: (error: QuorateError) => void) {
    this.connection = connection;
    this.budget = memory.receiving;
    this.stalled = () => onStalled(buffersFullError('a large request made no progress'));
  }

  /**
   * Grows the reservation to `bytes`. Returns a promise only if the call must wait for memory.
   *
   * @throws RequestError with code `overloaded`
   */
  growTo(bytes: number): Promise<void> | undefined {
    if (this.budget.waiting >= MAX_WAITING && !this.budget.hasCapacity(this))
      throw buffersFullError('too many large messages wait to be read');
    return this.budget.reserve(this, bytes);
  }

  release(): void {
    this.budget.release(this);
  }
}

/** The error of a call that is ended for lack of memory. */
export function buffersFullError(detail: string): QuorateError {
  return new RequestError('overloaded', `the message buffers of the server are full, and ${detail}; try again later`);
}
