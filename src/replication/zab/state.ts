import type { NodeId } from '../../core/node-id.ts';
import type { Server } from '../../raft/leader-log/context.ts';
import { lastTerm } from '../../raft/leader-log/log.ts';
import { blankState, type LeaderLogState } from '../../raft/leader-log/state.ts';
import type { Vote, Zxid } from './messages.ts';
import { resolveOptions, type ResolvedZabOptions, type ZabOptions } from './options.ts';

/**
 * The current role of a server.
 *
 * - `looking`: it takes part in an election;
 * - `joining`: it has chosen a server to follow, which is not the leader yet;
 * - `elected`: it has won, and collects the epochs that a majority has promised;
 * - `prospective`: it has proposed a greater epoch, and waits for a majority to promise it;
 * - `leader`, `follower`: synchronisation and broadcast.
 */
export type ZabRole = 'looking' | 'joining' | 'elected' | 'prospective' | 'leader' | 'follower';

/**
 * The state of a Zab server. Plain data. `currentTerm` is the paper's `acceptedEpoch`, and `votedFor` is the server to
 * which that epoch was promised. The paper's `currentEpoch` is the term of the last entry.
 *
 * @group Machine
 */
export interface ZabState extends LeaderLogState {
  role: ZabRole;
  election: Election;
}

/**
 * The state of election and discovery. It is not stored. On leaders and followers, only `round` is used.
 *
 * @group Machine
 */
export interface Election {
  /** The number of the current election round. Votes of other rounds do not count. */
  round: number;
  /** The best vote seen in this round. Once the election is decided, the vote for the winner. */
  vote: Vote | null;
  /** The server that won the previous round but failed to lead. It gets no vote in this round. */
  passedOver: NodeId | null;
  /** @internal Whether a winner was passed over in an earlier round of this election. */
  hasFailedWinner?: true;
  /** The greatest epoch promised by the servers that follow this one. */
  greatestEpoch: number;
  /** Whether the leader asked this server to take over. */
  isHandover: boolean;
  /** When to resend unanswered messages. */
  resendAt: number;
  /** When the wait for a better vote ends. */
  decideAt: number;
}

/** The context passed to every function of the Zab protocol: one server's options and state, and the current time. */
export type Zab = Server<ZabState, ResolvedZabOptions>;

/** The initial state of an election round. */
export function newElection(round: number): Election {
  return {
    round,
    vote: null,
    passedOver: null,
    greatestEpoch: 0,
    isHandover: false,
    resendAt: Infinity,
    decideAt: Infinity,
  };
}

/**
 * The state of a server that has never run. It knows no members until a leader sends the configuration.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 * @group Machine
 */
export function initialState(options: ZabOptions): ZabState {
  return Object.assign(blankState(resolveOptions(options)), { election: newElection(0) });
}

/** The zxid of the last entry in this server's history. */
export function lastZxid({ state: { log } }: Zab): Zxid {
  return { epoch: lastTerm(log), index: log.lastIndex };
}

/** Whether history `a` is more recent than history `b`. */
export function isAhead(a: Zxid, b: Zxid): boolean {
  return a.epoch === b.epoch ? a.index > b.index : a.epoch > b.epoch;
}

/** The vote of this server for itself. */
export function ownVote(zab: Zab): Vote {
  return { leader: zab.options.id, ...lastZxid(zab) };
}
