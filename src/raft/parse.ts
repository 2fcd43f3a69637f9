import { count, bool, type ParsersByType } from '../core/fields.ts';
import { parseLogMessage } from './leader-log/parse.ts';
import type { RaftMessage, VoteMessage } from './messages.ts';

const PARSERS: ParsersByType<VoteMessage> = {
  preVote: { term: count, lastLogIndex: count, lastLogTerm: count },
  preVoteReply: { term: count, campaignTerm: count, granted: bool },
  requestVote: { term: count, lastLogIndex: count, lastLogTerm: count, transfer: bool },
  requestVoteReply: { term: count, voteGranted: bool },
};

/**
 * Parses an untrusted value into a new message object, without unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @group Machine
 */
export function parseMessage(value: unknown): RaftMessage | undefined {
  return parseLogMessage<VoteMessage>(value, PARSERS);
}
