import { bool, count, oneOf, parseKind, type ParsersByType } from '../../../../core/fields.ts';
import type { NodeId } from '../../../../core/node-id.ts';
import { checkOptionKeys } from '../../../../core/options.ts';
import { LoopingMachine, resolveRoundOptions } from '../looping-machine.ts';
import { decision, participants, transaction, withOptional, type WithoutOptionalFields } from '../names.ts';
import { statusOf, type CommitProtocol, type WaitingTransaction } from '../protocol.ts';
import { ThreePhaseCoordinator } from './coordinator.ts';
import { resolveThreePhaseOptions, type ResolvedThreePhaseOptions, type ThreePhaseOptions } from './options.ts';
import { ThreePhaseParticipant } from './participant.ts';
import {
  initialThreePhaseState,
  isDecided,
  recordsOfThreePhase,
  replayThreePhase,
  threePhaseOutcome,
  type ReportedPhase,
  type ThreePhaseMessage,
  type ThreePhaseRecord,
  type ThreePhaseState,
} from './state.ts';

/** What {@link threePhaseCommit} returns. */
export type ThreePhaseCommit = CommitProtocol<ThreePhaseMessage, ThreePhaseRecord, ThreePhaseState>;

const PHASES = ['prepared', 'pre-committed', 'pre-aborted', 'committed', 'aborted'] as const;
const parseReportedPhase = /* @__PURE__ */ oneOf<ReportedPhase>(...PHASES, 'unknown');
const outcome = /* @__PURE__ */ oneOf('pending');
const ATTEMPT = { transaction, attempt: count };

const OPTION_KEYS = 'prepareTimeoutMs retryMs maxTransactions';

/** The message parsers. `pre` requests a pre-commit or pre-abort, and `standing` reports a participant's phase. */
const MESSAGES: ParsersByType<WithoutOptionalFields<ThreePhaseMessage>> = {
  prepare: { ...ATTEMPT, participants },
  vote: { ...ATTEMPT, vote: /* @__PURE__ */ oneOf<'yes' | 'no'>('yes', 'no') },
  pre: { ...ATTEMPT, decision },
  decision: { ...ATTEMPT, decision },
  poll: { ...ATTEMPT, participants, standing: parseReportedPhase },
  standing: { ...ATTEMPT, standing: parseReportedPhase },
};

const RECORDS: ParsersByType<ThreePhaseRecord> = {
  phase: { ...ATTEMPT, participants, phase: /* @__PURE__ */ oneOf(...PHASES) },
  forgotten: { transaction },
};

/**
 * Three-phase commit with quorums: participants end a transaction without its coordinator while a majority of them is
 * connected. Compared with two-phase commit, it costs one extra round trip, and one extra forced write for each
 * participant. It also aborts or blocks more often than two-phase commit with decisions on a replicated log. Use it for
 * learning and comparison.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed; also for quorums that do not overlap
 */
export function threePhaseCommit(options: ThreePhaseOptions = {}): ThreePhaseCommit {
  checkOptionKeys('threePhaseCommit', options, `${OPTION_KEYS} quorums`);
  return createProtocol(resolveThreePhaseOptions(options));
}

/**
 * Three-phase commit as in textbooks, without quorums. **It can break atomicity**: during a network partition, one side
 * may commit and the other abort. For lessons and tests only.
 */
export function threePhaseCommitThatMaySplit(options: Omit<ThreePhaseOptions, 'quorums'> = {}): ThreePhaseCommit {
  checkOptionKeys('threePhaseCommitThatMaySplit', options, OPTION_KEYS);
  return createProtocol({ ...resolveRoundOptions(options), quorums: () => ({ commit: 1, abort: 1 }) });
}

function createProtocol(options: ResolvedThreePhaseOptions): ThreePhaseCommit {
  return {
    name: 'three-phase-commit',
    initialState: initialThreePhaseState,
    replay: replayThreePhase,
    create: (_, state) => new ThreePhaseMachine(options, state),
    parseMessage: (value) =>
      withOptional(parseKind(value, MESSAGES), value, { outcome, forgetful: bool, unproven: bool }),
    parseRecord: (value) => parseKind(value, RECORDS),
    recordsOf: recordsOfThreePhase,
    outcome: threePhaseOutcome,
    status: (state) => statusOf(waitingTransactions(state)),
  };
}

/**
 * Yields the transactions that wait for other nodes: those that this node coordinates, where `reached` lists the
 * participants that have answered, and those in which it participates (`joined`).
 */
function* waitingTransactions({ id, coordinated, joined }: ThreePhaseState): Generator<WaitingTransaction> {
  for (const [transaction, { participants, reached }] of Object.entries(coordinated)) {
    yield { transaction, role: 'coordinator', waitsFor: participants.filter((node) => !reached.includes(node)) };
  }
  for (const [transaction, { phase, participants }] of Object.entries(joined)) {
    if (phase === 'preparing' || isDecided(phase)) continue;
    yield { transaction, role: 'participant', waitsFor: participants.filter((node) => node !== id) };
  }
}

/** The three-phase commit state machine: a coordinator, and a participant that can take over from it. */
class ThreePhaseMachine extends LoopingMachine<ThreePhaseMessage, ThreePhaseRecord, ThreePhaseState> {
  protected readonly coordination: ThreePhaseCoordinator;
  protected readonly participation: ThreePhaseParticipant;

  constructor(options: ResolvedThreePhaseOptions, state: ThreePhaseState) {
    super(state, options.retryMs);
    this.coordination = new ThreePhaseCoordinator(state, options, this.effects);
    this.participation = new ThreePhaseParticipant(state, options, this.effects);
  }

  protected override onMessage(from: NodeId, message: ThreePhaseMessage): void {
    switch (message.type) {
      case 'prepare':
        return this.participation.onPrepare(from, message);
      case 'vote':
        return this.coordination.onVote(from, message);
      case 'pre':
        return this.participation.onPreDecision(from, message);
      case 'decision':
        return this.participation.onDecision(message);
      case 'poll':
        return this.participation.onPoll(from, message);
      case 'standing':
        this.coordination.onPhaseReport(from, message);
        this.participation.onPhaseReport(from, message);
    }
  }
}
