import type { QuorateError } from '../../base/core/errors.js';
import { checkSignal, onAbort } from '../../base/waiting/index.js';
import type { CallOptions } from '../../io/requests/call-options.js';
import { openCall, type OpenCall } from '../../io/requests/open-calls.js';
import type { LogMachineCommand } from './log-machine.js';
import type { MembershipChange } from './replicated-log.js';

/** Changes of members, as every machine of a replicated log takes them. @group Inner */
export type ChangeCommand = Extract<LogMachineCommand<never>, { type: 'changeMembers' | 'cancelChange' }>;

/**
 * The changes of members, and whatever else is asked of a machine, that callers of a node wait for. There is no limit of its
 * own: the machine takes one of each and refuses the others at once. They have no timeout, since catching up takes its time;
 * the caller's signal ends them.
 */
export class PendingRequests<Command> {
  readonly #submit: (command: Command | ChangeCommand) => void;
  readonly #nextId: () => number;
  readonly #open = new Map<number, OpenCall<never>>();

  constructor(nextId: () => number, submit: (command: Command | ChangeCommand) => void) {
    this.#nextId = nextId;
    this.#submit = submit;
  }

  /** Changes the members. A signal that aborts gives the change up, if it has not begun. */
  async change(change: MembershipChange, options?: CallOptions): Promise<void> {
    const signal = checkSignal(options?.signal);
    let id = 0;
    const unwatch = signal && onAbort(signal, () => this.#submit({ type: 'cancelChange', id }));
    try {
      await this.ask<number>((asked) => ({ type: 'changeMembers', id: (id = asked), change }), options);
    } finally {
      unwatch?.();
    }
  }

  /** Asks the machine under an id of its own; answered by {@link PendingRequests.resolve} or {@link PendingRequests.reject}. */
  ask<Result>(command: (id: number) => Command | ChangeCommand, options?: CallOptions): Promise<Result> {
    return openCall<Result>(Infinity, options, (call) => {
      const id = this.#nextId();
      this.#open.set(id, call);
      this.#submit(command(id));
    });
  }

  /** It is done. */
  resolve(id: number, result: unknown): void {
    this.#take(id)?.resolve(result as never);
  }

  /** It is not, or nobody can say. Does nothing for what others asked for. */
  reject(id: number, reason: () => QuorateError): void {
    this.#take(id)?.reject(reason());
  }

  #take(id: number): OpenCall<never> | undefined {
    const call = this.#open.get(id);
    this.#open.delete(id);
    return call;
  }

  /** Rejects what is open. */
  close(reason: unknown): void {
    for (const call of this.#open.values()) call.reject(reason);
    this.#open.clear();
  }
}
