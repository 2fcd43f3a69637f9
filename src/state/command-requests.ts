import type { Clock } from '../core/index.js';
import { CommandRequests, noBatches } from '../host/internal.js';
import type { Proposer, SessionAnswer } from '../host/sessions.js';
import { encodeBatch } from './batch.js';
import type { CallResult } from './call-result.js';

/** Sends commands that a program makes together as one request, which becomes one entry of the log. */
export function commandRequests(route: Proposer<CallResult>, clock: Clock): Proposer<CallResult> {
  const proposeBatch = async (commands: readonly Uint8Array[]): Promise<SessionAnswer<CallResult>[]> => {
    const answers: unknown = await route.propose(encodeBatch(commands));
    if (Array.isArray(answers)) return answers as SessionAnswer<CallResult>[];
    throw noBatches(); // an older member takes it for one command, which it cannot read
  };
  return new CommandRequests(route, proposeBatch, clock);
}
