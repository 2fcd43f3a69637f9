import type { NodeId } from '../../core/node-id.ts';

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
 * The commands that the host gives a {@link RegisterMachine}. A command with an `id` is answered once, by an output
 * with the same `id`.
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
  /** Read the value of a register. */
  | { readonly type: 'read'; readonly id: number; readonly key: string }
  /** Delete a register. Its value becomes `null`, and it is forgotten once all nodes have accepted the deletion. */
  | { readonly type: 'delete'; readonly id: number; readonly key: string };

/** Why a command had no effect and will have none. */
export type RegisterFailure = 'rejected' | 'too-large' | 'overloaded' | 'full' | 'timeout' | 'exhausted';

/** The outputs of a {@link RegisterMachine}. @group Machine */
export type RegisterOutput =
  /** The command succeeded. `value` is the register's value afterwards; `null` if the register does not exist. */
  | { readonly type: 'done'; readonly id: number; readonly value: unknown }
  /**
   * The command had no effect. `cause` is what the change function threw, or the member's size limit that the value
   * exceeds. The reasons:
   * - `rejected`: the change function threw, or returned a value that is not plain data;
   * - `too-large`: the value would be larger than `maxValueBytes`, or too large to send to a member;
   * - `overloaded`: `maxPendingChanges` is reached;
   * - `full`: `maxRegisters` is reached;
   * - `timeout`: nothing was proposed in time, since too few nodes answered;
   * - `exhausted`: no higher ballot is left, which only a forged message can cause.
   */
  | { readonly type: 'failed'; readonly id: number; readonly reason: RegisterFailure; readonly cause: string | null }
  /**
   * The command may have taken effect, or may still do so. `timeout`: it was proposed and not confirmed in time.
   * `superseded`: it was retried after later changes replaced its result. The other reasons are rare, and mean
   * the same as in `failed`.
   */
  | { readonly type: 'unknown'; readonly id: number; readonly reason: 'timeout' | 'exhausted' | 'full' | 'superseded' }
  /** This node takes part from now on: it has recovered the data of the other nodes. */
  | { readonly type: 'admitted' };
