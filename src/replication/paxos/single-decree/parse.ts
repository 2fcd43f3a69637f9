import { bytes, identity, parseFields, parseKind, type Parse } from '../../consensus/fields.js';
import { parseBallot, type Ballot } from '../ballot.js';
import type { Proposal } from './acceptor.js';
import type { PaxosMessage } from './messages.js';

/**
 * The message that a value from outside is, made anew so that nothing else comes along; `undefined` when it is none.
 * Unknown fields are ignored.
 */
export function parsePaxosMessage(value: unknown): PaxosMessage | undefined {
  return parseWith(value, parseBallot);
}

/** As {@link parsePaxosMessage}, with the ballots that `ballot` knows wherever values are accepted. */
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
