/** Encodes several commands of a replicated state as one log entry, and splits such entries again. */
import { allocateBytes, copyBytes } from '../../core/bytes.ts';
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { QuorateError } from '../../core/errors.ts';
import { withTimestamp } from './calls/stamp.ts';

/*
 * The first byte of a log entry that is a batch of timestamped commands, each prefixed with a 4-byte length. A single
 * command starts with a different format byte. Batching pays because replicating and storing an entry costs more than
 * applying a command.
 */
const BATCH = 2;
const LENGTH_BYTES = 4;
const NO_COMMAND = /* @__PURE__ */ new Uint8Array(0);

const writer = /* @__PURE__ */ new ByteWriter();

/** Encodes stamped commands as one entry. */
export function encodeBatch(commands: readonly Uint8Array[]): Uint8Array {
  writer.begin();
  writer.byte(BATCH);
  for (const command of commands) writer.block(command);
  return copyBytes(writer.written());
}

/**
 * Converts a client's batch of commands into a log entry, by prefixing each command with the timestamp `timeMs`. Copies
 * each command only once.
 */
export function stampedBatch(batch: Uint8Array, timeMs: number): Uint8Array {
  const stamp = withTimestamp(NO_COMMAND, timeMs);
  const commands = splitBatch(batch);
  const entry = allocateBytes(commands.reduce((sum, { length }) => sum + LENGTH_BYTES + stamp.length + length, 1));
  let at = 0;
  entry[at++] = BATCH;
  for (const command of commands) {
    const length = stamp.length + command.length;
    for (let byte = LENGTH_BYTES - 1; byte >= 0; byte--) entry[at++] = length >>> (8 * byte); // big endian
    for (let i = 0; i < stamp.length; i++) entry[at++] = stamp[i]!;
    entry.set(command, at);
    at += command.length;
  }
  return entry;
}

/** The error for a batch that a member does not accept. Code `no-batches`, which never reaches a caller. */
export function noBatchesError(): QuorateError {
  return new QuorateError('no-batches', 'this member takes one command in each request');
}

/** Whether an entry claims to be a batch. */
export function isBatch(entry: Uint8Array): boolean {
  return entry[0] === BATCH;
}

/** Splits a batch into views of its commands. Any other entry is returned as a single command. Never throws. */
export function splitBatch(entry: Uint8Array): readonly Uint8Array[] {
  if (!isBatch(entry)) return [entry];
  const reader = new ByteReader(entry);
  const commands: Uint8Array[] = [];
  try {
    for (reader.byte(); reader.left > 0;) commands.push(reader.block());
    return commands;
  } catch {
    return [entry]; // not a valid batch: treat it as one command
  }
}
