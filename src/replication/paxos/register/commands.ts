import type { NodeId } from '../../../base/core/node-id.js';

/** Identifies a change, so that a retry on any node, for example after an unknown outcome, is applied at most once. */
export interface Once {
  /**
   * The name of the client, with the same rules as node ids. A client may have only one change per register in
   * progress.
   */
  readonly client: string;
  /**
   * Starts at 1 and increases with each new change that the client makes to the register. A retry uses the same number.
   */
  readonly sequence: number;
}

/**
 * What the host of a {@link RegisterMachine} asks for: each is answered once by an output with its `id`, if it has one.
 *
 * @group Machine
 */
export type RegisterCommand =
  /** Limit the bytes that one message to a member may carry. */
  | { readonly type: 'limit'; readonly peer: NodeId; readonly maxBytes: number }
  /** Change a register by one of the functions of `changes`. */
  | {
      readonly type: 'change';
      readonly id: number;
      readonly key: string;
      readonly name: string;
      readonly argument: unknown;
      /** `null` for a change that will not be retried. */
      readonly once: Once | null;
    }
  /** The value of a register. */
  | { readonly type: 'read'; readonly id: number; readonly key: string }
  /** Delete a register: its value is `null` then, and it is forgotten once all nodes know. */
  | { readonly type: 'delete'; readonly id: number; readonly key: string };

/**
 * Why a command had no effect and will have none.
 * - `rejected`: the change function threw, or returned a value that is not plain data;
 * - `too-large`: the value would be larger than `maxValueBytes`, or than a member takes;
 * - `overloaded`: `maxPendingChanges` wait already;
 * - `full`: there are `maxRegisters` already;
 * - `timeout`: nothing was proposed in time, since too few nodes answered;
 * - `exhausted`: there is no higher ballot any more, which only a forged message can bring about.
 *
 * @group Machine
 */
export type RegisterFailure = 'rejected' | 'too-large' | 'overloaded' | 'full' | 'timeout' | 'exhausted';

/** What a {@link RegisterMachine} tells its host. @group Machine */
export type RegisterOutput =
  /** It is done. `value` is what the register holds after this change; `null` when it is not there. */
  | { readonly type: 'done'; readonly id: number; readonly value: unknown }
  /** It had no effect. `cause` is what a change function threw, or the limit of a member that the value does not fit. */
  | { readonly type: 'failed'; readonly id: number; readonly reason: RegisterFailure; readonly cause: string | null }
  /**
   * It may have taken effect, or may yet: it was proposed and not confirmed in time (`timeout`), or it was asked for again
   * after its client had made a later change (`superseded`). The others are rare: see {@link RegisterFailure}.
   */
  | { readonly type: 'unknown'; readonly id: number; readonly reason: 'timeout' | 'exhausted' | 'full' | 'superseded' }
  /** This node takes part from now on: the others have told it all that it may have forgotten. */
  | { readonly type: 'admitted' };
