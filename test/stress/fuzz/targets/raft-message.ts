import { messagePackCodec } from '../../../../src/entries/codec.ts';
import type { Codec } from '../../../../src/entries/core.ts';
import { parseMessage as parsePrimaryBackupMessage } from '../../../../src/entries/primary-backup.ts';
import { parseMessage } from '../../../../src/entries/raft.ts';
import { parseMessage as parseZabMessage } from '../../../../src/entries/zab.ts';
import { raftCodec } from '../../../../src/raft/message-codec.ts';
import { primaryBackupMessage } from '../primary-backup-messages.ts';
import { raftMessage } from '../raft-messages.ts';
import { tryDecode, ensure, ensureSame, isWellFormed, sizeOf, type Target, type Verdict } from '../target.ts';
import { mutateValue } from '../values.ts';
import { zabMessage } from '../zab-messages.ts';

const general = messagePackCodec();
const compact = raftCodec();

/** Fuzzes Raft's compact encoding of replication messages, followed by the message parser. */
export const raftMessageBytes: Target = {
  name: 'raft-codec',
  valid: (random) => compact.encode(raftMessage(random)),
  check: (input) => check(compact, input),
};

/** Fuzzes the Raft message parser with missing, mistyped and out-of-range fields. */
export const raftMessageValue: Target = {
  name: 'raft-message',
  valid: (random) => general.encode(raftMessage(random)),
  generate: (random) => general.encode(mutateValue(random, raftMessage(random))),
  check: (input) => check(general, input),
};

/** Fuzzes the Zab message parser. Zab shares Raft's encoding. */
export const zabMessageValue: Target = {
  name: 'zab-message',
  valid: (random) => general.encode(zabMessage(random)),
  generate: (random) => general.encode(mutateValue(random, zabMessage(random))),
  check: (input) => check(general, input, parseZabMessage),
};

/** Fuzzes the primary-backup message parser. */
export const primaryBackupMessageValue: Target = {
  name: 'primary-backup-message',
  valid: (random) => general.encode(primaryBackupMessage(random)),
  generate: (random) => general.encode(mutateValue(random, primaryBackupMessage(random))),
  check: (input) => check(general, input, parsePrimaryBackupMessage),
};

function check(codec: Codec, input: Uint8Array, parse: (value: unknown) => unknown = parseMessage): Verdict {
  const result = tryDecode(() => codec.decode(input));
  if (result === undefined) return 'rejected';
  // The worst case: an empty command is 5 bytes, but decodes to an object with four fields.
  ensure(sizeOf(result.value) <= 40 * input.length + 200, `much came out of ${input.length} bytes`);
  const message = parse(result.value);
  if (message === undefined) return 'rejected';
  ensureSame('parsed, parsed', message, parse(message));
  if (isWellFormed(message))
    ensureSame('decoded, encoded, decoded', message, parse(compact.decode(compact.encode(message))));
  return 'accepted';
}
