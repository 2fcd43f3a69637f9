/**
 * Assembles two-phase commit: the parsers for its messages and journal records, and the state machine that routes
 * messages to the coordinator and participant roles.
 */
import {
  bool,
  count,
  nodeId,
  oneOf,
  parseKind,
  parseList,
  type Parse,
  type ParsersByType,
} from '../../../../core/fields.ts';
import type { Input } from '../../../../core/machine.ts';
import type { NodeId } from '../../../../core/node-id.ts';
import { checkOptionKeys } from '../../../../core/options.ts';
import { LoopingMachine } from '../looping-machine.ts';
import {
  decision,
  heuristic,
  participants,
  transaction,
  vote,
  withOptional,
  type WithoutOptionalFields,
} from '../names.ts';
import { statusOf, type CommitCommand, type CommitProtocol, type WaitingTransaction } from '../protocol.ts';
import { TwoPhaseCoordinator } from './coordinator.ts';
import { hasJournalId } from './identity.ts';
import type { TwoPhaseMessage, TwoPhaseRecord } from './messages.ts';
import { resolveTwoPhaseOptions, type ResolvedTwoPhaseOptions, type TwoPhaseOptions } from './options.ts';
import { MAX_SETTLED, TwoPhaseParticipant } from './participant.ts';
import {
  initialTwoPhaseState,
  recordsOfTwoPhase,
  replayTwoPhase,
  twoPhaseOutcome,
  type TwoPhaseState,
} from './state.ts';

const transactions: Parse<string[]> = (value) => parseList(value, transaction, MAX_SETTLED);
const outcome = /* @__PURE__ */ oneOf('committed', 'pending', 'unknown');
const ATTEMPT = { transaction, attempt: count };

const MESSAGE_PARSERS: ParsersByType<WithoutOptionalFields<TwoPhaseMessage>> = {
  prepare: { ...ATTEMPT, participants },
  vote: { ...ATTEMPT, vote },
  decision: { ...ATTEMPT, decision },
  committed: ATTEMPT,
  ack: { ...ATTEMPT, decision, heuristic },
  ask: { ...ATTEMPT, coordinator: nodeId },
  settle: { transactions },
  settled: { transactions },
};

const RECORD_PARSERS: ParsersByType<WithoutOptionalFields<TwoPhaseRecord>> = {
  decided: { ...ATTEMPT, participants },
  ended: ATTEMPT,
  prepared: { ...ATTEMPT, coordinator: nodeId, participants },
  committed: { ...ATTEMPT, coordinator: nodeId, isAlone: bool },
  refused: { ...ATTEMPT, coordinator: nodeId },
  forgotten: { transactions },
  'read-only': {},
};

/** What {@link twoPhaseCommit} returns. */
export type TwoPhaseCommit = CommitProtocol<TwoPhaseMessage, TwoPhaseRecord, TwoPhaseState>;

/**
 * Two-phase commit: the coordinator asks all participants to prepare, and commits if all vote yes. Of the commit
 * protocols, it needs the fewest messages and writes. But participants that have voted yes keep their locks while the
 * coordinator is down.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function twoPhaseCommit(options: TwoPhaseOptions = {}): TwoPhaseCommit {
  checkOptionKeys('twoPhaseCommit', options, 'prepareTimeoutMs retryMs maxTransactions decisions coordinators');
  const resolved = resolveTwoPhaseOptions(options);
  return {
    name: 'two-phase-commit',
    ...(resolved.decisions !== null && { decisions: resolved.decisions }),
    initialState: initialTwoPhaseState,
    replay: replayTwoPhase,
    create: (_, state, identity) => new TwoPhaseMachine(resolved, state, identity),
    parseMessage: (value) => withOptional(parseKind(value, MESSAGE_PARSERS), value, { outcome, forgetful: bool }),
    parseRecord: (value) =>
      withOptional(parseKind(value, RECORD_PARSERS), value, { journal: count, usedLog: bool, outcome: decision }),
    recordsOf: recordsOfTwoPhase,
    outcome: twoPhaseOutcome,
    status: (state) => statusOf(waitingTransactions(state)),
  };
}

function* waitingTransactions({ coordinated, joined }: TwoPhaseState): Generator<WaitingTransaction> {
  for (const [transaction, { waiting }] of Object.entries(coordinated)) {
    yield { transaction, role: 'coordinator', waitsFor: waiting };
  }
  for (const [transaction, { phase, coordinator }] of Object.entries(joined)) {
    if (phase === 'prepared') yield { transaction, role: 'participant', waitsFor: [coordinator] };
  }
}

/**
 * Two-phase commit with presumed abort and cooperative termination, as a machine: a coordinator and a participant. It
 * blocks when the coordinator stops between the votes and its decision, and all participants that are left have voted
 * yes.
 */
class TwoPhaseMachine extends LoopingMachine<TwoPhaseMessage, TwoPhaseRecord, TwoPhaseState> {
  readonly #options: ResolvedTwoPhaseOptions;
  protected readonly coordination: TwoPhaseCoordinator;
  protected readonly participation: TwoPhaseParticipant;

  constructor(options: ResolvedTwoPhaseOptions, state: TwoPhaseState, journalId?: number) {
    super(state, options.retryMs);
    this.#options = options;
    this.coordination = new TwoPhaseCoordinator(state, options, this.effects);
    this.participation = new TwoPhaseParticipant(state, options, this.effects);
    if (journalId === undefined) return;
    this.coordination.storeJournalId(journalId);
    this.coordination.markDecisionLogUsed();
  }

  override step(input: Input<TwoPhaseMessage, CommitCommand>, now: number): void {
    if (input.type === 'stored') this.coordination.hasPendingStartupWrite = false;
    super.step(input, now);
  }

  protected override onMessage(from: NodeId, message: TwoPhaseMessage): void {
    switch (message.type) {
      case 'prepare':
        return this.participation.onPrepare(from, message);
      case 'vote':
        return this.coordination.onVote(from, message);
      case 'decision':
        return this.participation.onDecision(from, message);
      case 'committed':
        return this.coordination.onOnePhaseCommit(from, message);
      case 'ack':
        return this.coordination.onAck(from, message);
      case 'ask':
        if (
          message.coordinator === this.state().id ||
          (this.#options.decisions !== null && !hasJournalId(message.attempt))
        )
          this.coordination.onInquiry(from, message);
        else this.participation.onInquiry(from, message);
        break;
      case 'settle': {
        const transactions = this.coordination.filterFinished(message.transactions);
        if (transactions.length > 0) this.effects.sendImmediately(from, { type: 'settled', transactions });
        break;
      }
      case 'settled':
        this.participation.onSettled(from, message.transactions);
    }
  }
}
