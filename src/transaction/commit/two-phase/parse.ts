import { count, nodeId, parseKind, parseList, truth, type Kinds, type Parse } from '../../../consensus/index.js';
import { decision, heuristic, participants, transaction, vote } from '../names.js';
import type { TwoPhaseMessage, TwoPhaseRecord } from './messages.js';
import { MAX_SETTLED } from './participation.js';

const transactions: Parse<string[]> = (given) => parseList(given, transaction, MAX_SETTLED);
const ATTEMPT = { transaction, attempt: count };

const MESSAGES: Kinds<TwoPhaseMessage> = {
  prepare: { ...ATTEMPT, participants },
  vote: { ...ATTEMPT, vote },
  decision: { ...ATTEMPT, decision },
  committed: ATTEMPT,
  ack: { ...ATTEMPT, decision, heuristic },
  ask: { ...ATTEMPT, coordinator: nodeId },
  settle: { transactions },
  settled: { transactions },
};

const RECORDS: Kinds<TwoPhaseRecord> = {
  decided: { ...ATTEMPT, participants },
  ended: ATTEMPT,
  prepared: { ...ATTEMPT, coordinator: nodeId, participants },
  committed: { ...ATTEMPT, coordinator: nodeId, isAlone: truth },
  refused: { ...ATTEMPT, coordinator: nodeId },
  forgotten: { transactions },
  'read-only': {},
};

/** The message that a value from outside is, as a copy without further fields; `undefined` if it is not a message. */
export function parseTwoPhaseMessage(given: unknown): TwoPhaseMessage | undefined {
  return parseKind(given, MESSAGES);
}

/** The record that a value from a journal is; `undefined` when it is none. */
export function parseTwoPhaseRecord(given: unknown): TwoPhaseRecord | undefined {
  return parseKind(given, RECORDS);
}
