/**
 * The answers of a state machine with client sessions, which deduplicate retried commands, and their conversion to
 * errors.
 */
import { ERRORS } from '../../core/error-table.ts';
import { MalformedError, QuorateError, type Outcome } from '../../core/errors.ts';
import { isCount } from '../../core/parsing.ts';
import { isLimits, type SessionLimits } from './limits.ts';

/**
 * Why a command was not answered with its result.
 *
 * - `session-expired`: the session is not open, or not any more; not applied now.
 * - `already-answered`: the client has acknowledged the result, which is no longer stored; not applied again.
 * - `overloaded`: the command is too far ahead of the oldest unanswered command; not applied, and may be retried.
 * - `result-not-kept`: applied once, but its result cannot be remembered: it is too large, or the codec cannot encode
 * it.
 * - `malformed`: not a session command; not applied.
 * - `too-many-sessions`: `maxSessions` is reached; not opened.
 */
export type SessionRefusal =
  | 'session-expired'
  | 'already-answered'
  | 'overloaded'
  | 'result-not-kept'
  | 'malformed'
  | 'too-many-sessions';

/**
 * The answer of a state machine with sessions. If the results are plain data, so is the answer, and it can be sent over
 * the network.
 */
export type SessionAnswer<Result = unknown> =
  | { readonly type: 'result'; readonly result: Result }
  | {
      readonly type: 'opened';
      /** The number of the session. */
      readonly session: number;
      /** Whether commands of this session were applied before, which means that another client uses the same id. */
      readonly used: boolean;
      /** The limits at this point of the log. */
      readonly limits: SessionLimits;
      /** The version of the session rules that the log follows; absent for version 1. */
      readonly rules?: number;
    }
  /** The answer to a keep-alive, to closing a session, or to new limits. */
  | { readonly type: 'done' }
  | {
      readonly type: 'refused';
      readonly code: SessionRefusal;
      /** A more precise refusal than `code`, which it replaces. */
      readonly reason?: SessionRefusal;
    };

const REFUSAL_MESSAGES: Readonly<Record<SessionRefusal, string>> = {
  'session-expired': 'the session is not open any more: it was closed, idle for too long, or evicted for a new session',
  'already-answered': 'the command was answered before: another client uses the same session',
  overloaded: 'too many commands of the session are waiting for an answer; try again later',
  'result-not-kept':
    'the command was applied once, but its result is too large or cannot be encoded; read the state instead, and return small, plain data (no Error, Map, Date or class)',
  malformed:
    'the state machine could not read the command: propose it through a session or plainCommand, with the same version of quorate',
  'too-many-sessions':
    'the limit of open sessions is reached: close unused sessions, or raise maxSessions (an option of a state or an app; otherwise propose sessionLimits)',
};

/** The session is not open any more. Code `session-expired`. Open another one. */
export class SessionExpiredError extends QuorateError {
  static override get name(): string {
    return 'SessionExpiredError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** @param outcome - `unknown` when an earlier attempt at the same command may have been applied */
  constructor(outcome: Outcome, cause?: unknown) {
    super('session-expired', REFUSAL_MESSAGES['session-expired'], { outcome, cause });
  }
}

/**
 * Converts the code with which the state machine rejected a command into an error.
 * @param outcome - the outcome of earlier attempts at the same command
 */
export function refusalError(code: SessionRefusal, outcome: Outcome): QuorateError {
  if (code === 'session-expired') return new SessionExpiredError(outcome);
  // This is a definite failure even after retries: opening is idempotent, so had an earlier attempt opened the session,
  // this attempt would have succeeded too.
  if (code === 'too-many-sessions') return new QuorateError(code, REFUSAL_MESSAGES[code]);
  const mayBeApplied = ERRORS[code].outcome === 'unknown';
  return new QuorateError(code, REFUSAL_MESSAGES[code], { outcome: mayBeApplied ? 'unknown' : outcome });
}

/** The error for an answer whose type does not match the command. */
export function unexpectedAnswerError({ type }: SessionAnswer): QuorateError {
  return new QuorateError('malformed', `the state machine gave an answer of the unexpected type ${type}`, {
    outcome: 'unknown',
  });
}

/**
 * Unwraps the result of a command that was proposed without a session:
 * `resultOf(await log.propose(plainCommand(payload)))`. Returns `undefined` for commands without a result, such as
 * `sessionLimits`. A `Session` does this for you.
 *
 * @throws QuorateError with the code of the refusal: `malformed` with outcome `failed` if the command was not wrapped,
 * such as by `plainCommand`; `malformed` with outcome `unknown` if the answer is not from a state machine with sessions
 */
export function resultOf<Result>(answer: SessionAnswer<Result>): Result {
  const parsed = parseAnswer<Result>(answer);
  if (parsed.type === 'refused') throw refusalError(parsed.code, 'failed');
  return parsed.type === 'result' ? parsed.result : (undefined as Result);
}

/**
 * Parses an untrusted value as an answer. Unknown fields are ignored.
 *
 * @throws MalformedError, with outcome `unknown`, if the value is not a valid answer
 */
export function parseAnswer<Result>(value: unknown): SessionAnswer<Result> {
  const answer = (value ?? {}) as Record<string, unknown>;
  if (answer['type'] === 'result') return { type: 'result', result: answer['result'] as Result }; // the common case
  const { type, session, used, limits, rules, code, reason } = answer;
  if (type === 'done') return { type };
  if (type === 'opened' && Number.isSafeInteger(session) && typeof used === 'boolean' && isLimits(limits)) {
    return { type, session: session as number, used, limits, ...(isCount(rules) && { rules }) };
  }
  if (type === 'refused' && isRefusal(code)) return { type, code: isRefusal(reason) ? reason : code };
  throw new MalformedError('the state machine does not support sessions: wrap it in withSessions', {
    outcome: 'unknown',
  });
}

function isRefusal(value: unknown): value is SessionRefusal {
  return typeof value === 'string' && Object.hasOwn(REFUSAL_MESSAGES, value);
}
