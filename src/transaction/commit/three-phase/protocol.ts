import { count, parseKind, type Kinds } from '../../../consensus/index.js';
import { checkOptionKeys } from '../../../core/index.js';
import { decision, oneOf, participants, transaction } from '../names.js';
import type { CommitProtocol, CommitStatus } from '../protocol.js';
import { ThreePhaseMachine } from './machine.js';
import {
  resolveThreePhaseOptions,
  withoutQuorumChecks,
  type ResolvedThreePhaseOptions,
  type ThreePhaseOptions,
} from './options.js';
import {
  initialThreePhaseState,
  isDecided,
  recordsOfThreePhase,
  replayThreePhase,
  type Standing,
  type ThreePhaseMessage,
  type ThreePhaseRecord,
  type ThreePhaseState,
} from './state.js';

/** What {@link threePhaseCommit} returns. */
export type ThreePhaseCommit = CommitProtocol<ThreePhaseMessage, ThreePhaseRecord, ThreePhaseState>;

const PHASES = ['prepared', 'pre-committed', 'pre-aborted', 'committed', 'aborted'] as const;
const standing = /* @__PURE__ */ oneOf<Standing>(...PHASES, 'unknown');
const ATTEMPT = { transaction, attempt: count };

const KEYS = 'prepareTimeoutMs retryMs maxTransactions';

const MESSAGES: Kinds<ThreePhaseMessage> = {
  prepare: { ...ATTEMPT, participants },
  vote: { ...ATTEMPT, vote: /* @__PURE__ */ oneOf<'yes' | 'no'>('yes', 'no') },
  pre: { ...ATTEMPT, decision },
  decision: { ...ATTEMPT, decision },
  poll: { ...ATTEMPT, participants, standing },
  standing: { ...ATTEMPT, standing },
};

const RECORDS: Kinds<ThreePhaseRecord> = {
  phase: { ...ATTEMPT, participants, phase: /* @__PURE__ */ oneOf(...PHASES) },
  forgotten: { transaction },
};

/**
 * Three-phase commit with quorums: participants end a transaction without its coordinator while a majority of them is connected. It
 * costs a round trip and n forced writes more than two-phase commit, and aborts or blocks more often than decisions on a replicated
 * log do: it is here to learn from, and to compare with.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed; also for quorums that do not overlap
 */
export function threePhaseCommit(options: ThreePhaseOptions = {}): ThreePhaseCommit {
  checkOptionKeys('threePhaseCommit', options, `${KEYS} quorums`);
  return protocolOf(resolveThreePhaseOptions(options));
}

/**
 * Three-phase commit as in textbooks, without quorums. **It breaks transactions**: when the network is cut, one side may commit and the
 * other abort. For lessons and tests only.
 */
export function threePhaseCommitThatMaySplit(options: Omit<ThreePhaseOptions, 'quorums'> = {}): ThreePhaseCommit {
  checkOptionKeys('threePhaseCommitThatMaySplit', options, KEYS);
  return protocolOf(withoutQuorumChecks({ ...options, quorums: () => ({ commit: 1, abort: 1 }) }));
}

function protocolOf(options: ResolvedThreePhaseOptions): ThreePhaseCommit {
  return {
    name: 'three-phase-commit',
    initialState: initialThreePhaseState,
    replay: replayThreePhase,
    create: (_, state) => new ThreePhaseMachine(options, state),
    parseMessage: (given) => parseKind(given, MESSAGES),
    parseRecord: (given) => parseKind(given, RECORDS),
    recordsOf: recordsOfThreePhase,
    status: statusOf,
  };
}

function statusOf({ id, coordinated, joined }: ThreePhaseState): CommitStatus {
  const inDoubt = Object.keys(joined).filter((name) => {
    const { phase } = joined[name]!;
    return phase !== 'preparing' && !isDecided(phase);
  });
  const coordinating = Object.entries(coordinated).map(([transaction, { participants, reached }]) => {
    return {
      transaction,
      role: 'coordinator',
      waitsFor: participants.filter((one) => !reached.includes(one)),
    } as const;
  });
  const doubts = inDoubt.map((transaction) => {
    const others = joined[transaction]!.participants.filter((one) => one !== id);
    return { transaction, role: 'participant', waitsFor: others } as const;
  });
  return { coordinating: coordinating.length, inDoubt, waiting: [...coordinating, ...doubts] };
}
