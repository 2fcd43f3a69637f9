import { checkClock, checkOptions, isQuorateError, QuorateError, type Clock } from '../../core/index.js';
import { checkMethods } from '../check-methods.js';
import type { ReplicatedLog } from '../replicated-log.js';
import type { SessionAnswer } from './answer.js';
import type { Proposer } from './attempts.js';
import { CommandRequests, noBatches } from './command-requests.js';
import type { LeaderRoute } from './leader-route.js';

/*
 * A request may be a list of commands, and is answered with a list. Each command gets an entry of the log of its own, so state machines see
 * no difference.
 */

/** More commands of sessions than fit into the batch of a client. */
const MOST_COMMANDS = 2048;

/** In the place of an answer: nothing of the command has happened. The client sends it alone, and so learns why. */
const SEND_ALONE = 'send-alone';

/** Options of {@link inBatches}. */
export interface InBatchesOptions {
  /** Tells when to try batches again after a member has taken none. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/**
 * Sends commands that a program makes together as one request, since a request costs more than a command: `openSession(inBatches(route))`.
 * It waits for no further ones. A command with a signal, or of more than 4 kB, goes alone. Members answer with {@link serveClients}; older
 * ones get the commands one by one.
 *
 * @throws InvalidOptionError
 */
export function inBatches<Result>(route: LeaderRoute<Result>, options: InBatchesOptions = {}): Proposer<Result> {
  checkMethods('route', route, ['propose', 'ask'], 'a LeaderRoute');
  const clock = checkClock(checkOptions('options', options).clock);
  return new CommandRequests(route, (commands) => askTogether(route, commands), clock);
}

async function askTogether<Result>(
  route: LeaderRoute<Result>,
  commands: readonly Uint8Array[],
): Promise<(SessionAnswer<Result> | Promise<SessionAnswer<Result>>)[]> {
  let answers: unknown;
  try {
    answers = await route.ask(commands);
  } catch (error) {
    throw isQuorateError(error, 'invalid-option') ? noBatches() : error; // an older member takes the list for a command
  }
  if (!Array.isArray(answers) || answers.length !== commands.length) {
    throw new QuorateError('malformed', 'a member has not answered each command of a list', { outcome: 'unknown' });
  }
  return (answers as (SessionAnswer<Result> | typeof SEND_ALONE)[]).map((answer, at) =>
    answer === SEND_ALONE ? route.propose(commands[at]!) : answer,
  );
}

/** Answers a list of commands from outside. Where the outcome of one is unknown, so is that of the request. */
export function proposeEach(log: ReplicatedLog, commands: readonly unknown[]): Promise<unknown[]> {
  if (commands.length > MOST_COMMANDS) throw noBatches();
  const answerTo = async (command: unknown): Promise<unknown> => {
    try {
      return await log.propose(command as Uint8Array);
    } catch (error) {
      if (isQuorateError(error) && error.outcome === 'failed') return SEND_ALONE;
      throw error;
    }
  };
  return Promise.all(commands.map(answerTo));
}
