import { checkOptionKeys } from '../../../core/index.js';
import type { CommitProtocol } from '../protocol.js';
import { TwoPhaseMachine } from './machine.js';
import type { TwoPhaseMessage, TwoPhaseRecord } from './messages.js';
import { resolveTwoPhaseOptions, type TwoPhaseOptions } from './options.js';
import { parseTwoPhaseMessage, parseTwoPhaseRecord } from './parse.js';
import { initialTwoPhaseState, recordsOfTwoPhase, replayTwoPhase, type TwoPhaseState } from './state.js';

/** What {@link twoPhaseCommit} returns. */
export type TwoPhaseCommit = CommitProtocol<TwoPhaseMessage, TwoPhaseRecord, TwoPhaseState>;

/**
 * Two-phase commit: the coordinator asks all participants to prepare, and commits if all vote yes. The fewest messages and writes, but
 * participants that have voted yes keep their locks while the coordinator is down.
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
    create: (_, state) => new TwoPhaseMachine(resolved, state),
    parseMessage: parseTwoPhaseMessage,
    parseRecord: parseTwoPhaseRecord,
    recordsOf: recordsOfTwoPhase,
    status: ({ coordinated, joined }) => ({
      coordinating: Object.keys(coordinated).length,
      inDoubt: Object.keys(joined).filter((transaction) => joined[transaction]!.phase === 'prepared'),
      waiting: [
        ...Object.entries(coordinated).map(
          ([transaction, { waiting }]) => ({ transaction, role: 'coordinator', waitsFor: waiting }) as const,
        ),
        ...Object.entries(joined).flatMap(([transaction, { phase, coordinator }]) =>
          phase === 'prepared' ? [{ transaction, role: 'participant', waitsFor: [coordinator] } as const] : [],
        ),
      ],
    }),
  };
}
