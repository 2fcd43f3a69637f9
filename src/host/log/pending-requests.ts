import type { QuorateError } from '../../core/errors.ts';
import { checkSignal, onAbort } from '../../core/waiting/index.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { openCall, type OpenCall } from '../requests/open-calls.ts';
import type { LogMachineCommand } from './log-machine.ts';
import type { MembershipChange } from './replicated-log.ts';

/** The commands for changing members, which the machines of all replicated logs accept. @group Inner */
export type ChangeCommand = Extract<LogMachineCommand<never>, { type: 'changeMembers' | 'cancelChange' }>;

/**
 * The pending membership changes, and other requests to a machine that callers wait for.
 *
 * This class sets no limit: the machine accepts one request of each kind, and refuses further ones at once. Requests
 * have no timeout, since catching up can take long; the caller's signal ends the wait.
 */
export class PendingRequests<Command> {
  readonly #submit: (command: Command | ChangeCommand) => void;
  readonly #nextId: () => number;
  readonly #pending = new Map<number, OpenCall<never>>();

  constructor(nextId: () => number, submit: (command: Command | ChangeCommand) => void) {
    this.#nextId = nextId;
    this.#submit = submit;
  }

  /** Changes the members. Aborting the signal cancels the change, if the change has not begun. */
  async change(change: MembershipChange, options?: CallOptions): Promise<void> {
    const signal = checkSignal(options?.signal);
    let id = 0;
    const unwatch = signal && onAbort(signal, () => this.#submit({ type: 'cancelChange', id }));
    try {
      await this.ask<number>((requestId) => ({ type: 'changeMembers', id: (id = requestId), change }), options);
    } finally {
      unwatch?.();
    }
  }

  /**
   * Gives the machine a request with a new id. The answer comes through {@link PendingRequests.resolve} or
   * {@link PendingRequests.reject}.
   */
  ask<Result>(command: (id: number) => Command | ChangeCommand, options?: CallOptions): Promise<Result> {
    return openCall<Result>(Infinity, options, (call) => {
      const id = this.#nextId();
      this.#pending.set(id, call);
      this.#submit(command(id));
    });
  }

  /** Resolves the request with this id. */
  resolve(id: number, result: unknown): void {
    this.#take(id)?.resolve(result as never);
  }

  /** Rejects the request with this id. Other ids are ignored. */
  reject(id: number, reason: () => QuorateError): void {
    this.#take(id)?.reject(reason());
  }

  #take(id: number): OpenCall<never> | undefined {
    const call = this.#pending.get(id);
    this.#pending.delete(id);
    return call;
  }

  /** Rejects all pending requests. */
  close(reason: unknown): void {
    for (const call of this.#pending.values()) call.reject(reason);
    this.#pending.clear();
  }
}
