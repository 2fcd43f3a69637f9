/** What forwarding needs to know about a node and its protocol. */
import type { NodeId } from '../../core/node-id.ts';
import type { AnyEntry, AppliedLog } from '../log/applied-log.ts';
import type { ResolvedLogNodeOptions } from '../log/log-options.ts';

/** A live view of the protocol's state. */
export interface LeaderView {
  readonly role: string;
  readonly leader: NodeId | null;
  /** The term of `leader`. A server leads in higher terms after a restart. */
  readonly currentTerm: number;
  readonly commitIndex: number;
  /** When a leader was last heard from. */
  readonly leaderContact: number;
}

/** The options of a node that forwarding uses. */
export interface ForwardingOptions extends Pick<
  ResolvedLogNodeOptions<unknown>,
  'transport' | 'group' | 'clock' | 'callTimeoutMs' | 'onError' | 'log'
> {
  readonly tuning: {
    readonly id: NodeId;
    readonly electionTimeoutMs: number;
    readonly heartbeatIntervalMs: number;
    readonly maxInflightBytes: number;
    readonly maxUncommittedBytes: number;
  };
}

/** An entry with the term in which a leader appended it. */
export interface TermEntry extends AnyEntry {
  readonly term: number;
}

/** The parts of the local log that settle forwarded proposals. */
export type LocalLog<Result> = Pick<
  AppliedLog<never, TermEntry, Result>,
  'index' | 'checkCommand' | 'checkSize' | 'onResults'
>;
