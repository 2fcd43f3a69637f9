import type { Codec } from '../../../core/codec.ts';
import type { NodeId } from '../../../core/node-id.ts';

/**
 * Returns the part of a message that is compared. `undefined` ignores the message, in both the recording and the
 * replay.
 *
 * @param peer - the receiver of the message
 */
export type Normalise = (message: unknown, channel: string, peer: NodeId) => unknown;

/**
 * The differences from the recording that a replay allows. You need rules if messages differ from run to run; a node on
 * a virtual clock needs none. For a Raft server, use `raftReplayRules`.
 */
export interface ReplayRules {
  /** Selects the part of each message from the node that is compared. @defaultValue whole messages */
  readonly normalise?: Normalise;
  /**
   * Assigns a message to a stream. Messages to one peer on one channel must keep their order within a stream, but not
   * across streams. Use it if some answers wait for a disk and others do not.
   * @defaultValue one stream
   */
  readonly stream?: (message: unknown, channel: string, peer: NodeId) => string;
  /**
   * Whether `later` makes `earlier`, a message of the same stream, redundant, so that `earlier` is optional. Use it for
   * batched answers, such as cumulative acknowledgements. The arguments are what `normalise` returned for two different
   * messages.
   * @defaultValue no message makes another redundant
   */
  readonly covers?: (later: unknown, earlier: unknown) => boolean;
  /**
   * Whether to replay this message to the node. Return false for answers to messages that the node sends on its own
   * timers, since it may not have sent them.
   * @defaultValue all messages are replayed
   */
  readonly plays?: (message: unknown, channel: string, peer: NodeId) => boolean;
  /** Returns the codec of a channel, if its protocol has its own. @defaultValue the transport's codec */
  readonly codec?: (channel: string) => Codec | undefined;
}
