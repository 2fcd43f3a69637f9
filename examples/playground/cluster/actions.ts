import type { NodeId } from 'quorate/core';

/** Two servers, in any order. */
export type Pair = readonly [NodeId, NodeId];

/** A user action on the cluster. Plain data, so that it can be replayed and shared. */
export type Action =
  | { readonly type: 'stop' | 'start' | 'pause' | 'resume' | 'wipe'; readonly node: NodeId }
  /** Asks a server to set the value to the next number. */
  | { readonly type: 'write'; readonly node: NodeId }
  /** Asks the leader to add or remove a member. */
  | { readonly type: 'add' | 'remove'; readonly node: NodeId }
  | { readonly type: 'cut' | 'mend'; readonly links: readonly Pair[] }
  /** Sets the message loss rate. */
  | { readonly type: 'lose'; readonly percent: number };

/** An action and its simulated time in milliseconds. */
export interface TimedAction {
  readonly at: number;
  readonly action: Action;
}
