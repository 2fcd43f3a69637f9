import type { CausalContext } from '../../../base/clock/context.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { RandomState } from '../../../base/core/random.js';
import type { MergeStore } from '../store.js';
import type { MergeStatement, Phase, Question } from './messages.js';

/** What the local host asks of a `MergeMachine`. */
export type MergeCommand =
  /** The program changed values. */
  | { readonly type: 'written' }
  /** Wants to know when all that was changed before is durable. */
  | { readonly type: 'flush' }
  /** Wants to tell reports that are made from now on from earlier ones. */
  | { readonly type: 'question'; readonly number: number }
  /** Asks all peers what they have, to get their values or to hand over its own. */
  | { readonly type: 'join' | 'leave' }
  /** A part of the transfer to a peer was too large to send. */
  | { readonly type: 'too-large'; readonly peer: NodeId }
  /** The other replicas, from now on. */
  | { readonly type: 'peers'; readonly peers: readonly NodeId[] };

/** What a `MergeMachine` tells its host. */
export type MergeOutput =
  /** Others changed values. */
  | { readonly type: 'changed' }
  /** Answers `flush`. */
  | { readonly type: 'flushed' }
  /** A peer sent bytes that are none of this protocol. */
  | { readonly type: 'malformed' }
  /** The transfer from a peer was dropped at `maxIncomingBytes`. */
  | { readonly type: 'dropped'; readonly peer: NodeId }
  /** This replica has all that a peer had when it knew of a question; `null` from older programs, which do not say it. */
  | { readonly type: 'reported'; readonly peer: NodeId; readonly answered: number | null }
  /** A peer has these events. If `isCaughtUp`, this replica has all that the peer had. */
  | {
      readonly type: 'compared';
      readonly peer: NodeId;
      readonly phase: Phase | undefined;
      readonly events: CausalContext;
      readonly isCaughtUp: boolean;
    }
  /** This replica goes on with only its own values, though the others may have had and forgotten them. */
  | { readonly type: 'rejoined' }
  /** The others have forgotten what this replica still has: it must begin again without its values. */
  | { readonly type: 'outdated' };

/** What a `MergeMachine` knows besides the values. Plain data. */
export interface MergeMachineState {
  /** Names this run. */
  readonly run: NodeId;
  /** The other replicas. */
  peers: readonly NodeId[];
  /** Whether none of its values has passed through a version that retires runs. If so, it can join any group. */
  isFresh?: boolean;
  /** How many retirements each peer knew. */
  retirements: Record<NodeId, number>;
  /** The number of the latest question of this replica, and that of each peer. */
  question: number;
  questions: Record<NodeId, Question>;
  timers: { compare: number };
  random: RandomState;
  /** What is asked for, by one peer at a time, and until when an answer is awaited. */
  catchingUp: { readonly from: NodeId; readonly until: number } | null;
  /** The values, encoded, where others ask for the state. A machine that begins with them takes them into its store. */
  values?: Uint8Array;
}

/** Options of a `MergeMachine`. */
export interface MergeMachineOptions {
  /** The values. Nothing but the machine and the views of the program changes them. */
  readonly store: MergeStore;
  /** How often it compares itself with another replica, in milliseconds. */
  readonly compareEveryMs: number;
  /** Removes entries that are no longer needed. Called once in each round of comparisons. */
  readonly sweep?: () => void;
  /** How large a message may be, in bytes. */
  readonly maxMessageBytes: number;
  /** How many bytes of unfinished transfers it keeps, of all peers together. */
  readonly maxIncomingBytes: number;
}

/** What the parts of a `MergeMachine` share. */
export interface MergeNode extends MergeMachineOptions {
  readonly state: MergeMachineState;
  /** Sends a message, once all that was written is durable. */
  readonly say: (to: NodeId, statement: MergeStatement) => void;
  /** Tells the host something, without waiting for the disk. */
  readonly outputAtOnce: (output: MergeOutput) => void;
}

/** The state of a machine that knows nobody yet. */
export function initialMergeState(run: NodeId, random: RandomState): MergeMachineState {
  return {
    run,
    peers: [],
    timers: { compare: -Infinity },
    random,
    catchingUp: null,
    retirements: {},
    question: 0,
    questions: {},
  };
}
