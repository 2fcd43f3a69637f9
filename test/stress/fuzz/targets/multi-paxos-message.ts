import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { Codec } from '../../../../src/entries/core.ts';
import { multiPaxosCodec } from '../../../../src/paxos/multi-paxos/message-codec.ts';
import { parseMultiPaxosMessage } from '../../../../src/paxos/multi-paxos/parse.ts';
import { multiPaxosMessage } from '../multi-paxos-messages.ts';
import { tryDecode, ensure, ensureSame, isWellFormed, type Target, type Verdict } from '../target.ts';
import { mutateValue } from '../values.ts';

const general = messagePackCodec();
const compact = multiPaxosCodec();

/** Fuzzes the compact Multi-Paxos encoding of phase 2 messages, followed by the message parser. */
export const multiPaxosMessageBytes: Target = {
  name: 'multi-paxos-codec',
  valid: (random) => compact.encode(multiPaxosMessage(random)),
  check: (input) => check(compact, input),
};

/** Fuzzes the Multi-Paxos message parser with missing, mistyped and out-of-range fields. */
export const multiPaxosMessageValue: Target = {
  name: 'multi-paxos-message',
  valid: (random) => general.encode(multiPaxosMessage(random)),
  generate: (random) => general.encode(mutateValue(random, multiPaxosMessage(random))),
  check: (input) => check(general, input),
};

function check(codec: Codec, input: Uint8Array): Verdict {
  const result = tryDecode(() => codec.decode(input));
  if (result === undefined) return 'rejected';
  // Entries share their ballot object, so the entry count is the measure of memory use.
  const { entries } = Object(result.value) as { entries?: unknown };
  ensure(!Array.isArray(entries) || entries.length <= input.length, `many entries came out of ${input.length} bytes`);
  const message = parseMultiPaxosMessage(result.value);
  if (message === undefined) return 'rejected';
  ensureSame('parsed, parsed', message, parseMultiPaxosMessage(message));
  if (isWellFormed(message)) {
    ensureSame('encoded, decoded', message, parseMultiPaxosMessage(compact.decode(compact.encode(message))));
  }
  return 'accepted';
}
