import { bytes, identity, parseFields, parseKind, type Parse } from '../../core/fields.ts';
import { parseBallot, type Ballot } from '../ballot.ts';
import type { Proposal } from './acceptor.ts';
import type { PaxosMessage } from './messages.ts';

/**
 * Parses an untrusted value into a new message object, without unknown fields. Returns `undefined` if it is not a valid
 * message.
 *
 * @group Machine
 */
export function parsePaxosMessage(value: unknown): PaxosMessage | undefined {
  return parseWith(value, parseBallot);
}

/**
 * Like {@link parsePaxosMessage}, but `ballot` parses the ballots that may be `null` in Fast Paxos. An `inquiry` asks
 * for the chosen value and announces the sender's journal identity. In the reply, `known` is the identity that the
 * receiver has on record.
 */
export function parseWith(value: unknown, ballot: Parse<Ballot | null>): PaxosMessage | undefined {
  const proposal = { ballot, value: bytes };
  return parseKind<PaxosMessage>(value, {
    prepare: { ballot: parseBallot },
    promise: {
      ballot: parseBallot,
      accepted: (accepted) => (accepted === null ? null : parseFields<Proposal>(accepted, proposal)),
    },
    accept: proposal,
    accepted: { ballot },
    refused: { ballot, promised: ballot },
    chosen: { value: bytes },
    inquiry: { identity },
    inquiryReply: { identity, known: identity },
  });
}
