import { joinBytes } from '../../core/bytes.ts';
import { NO_RESULT, CachedResult } from './cached-result.ts';
import { limitsToArray, limitsFromArray, MAX_RESULT_BYTES, MAX_RESULTS, MAX_SESSIONS } from './limits.ts';
import { unknownClock, type ClientClock } from './log-time.ts';
import { FIRST_RULES, NEWEST_RULES } from './rules.ts';
import { encodeSessionId, decodeSessionId, packCounts } from './session-command.ts';
import { malformedError, type SnapshotReader } from './snapshot-reader.ts';
import { newSession, SessionTable, type SessionState } from './table.ts';

/*
 * The format of the session table at the start of a snapshot. All numbers are encoded as counts, which are
 * variable-length, non-negative integers.
 *
 * - Header: the letters QSES, rules version, log time, limits, number of sessions.
 * - Each session, least recently used first: number, time of last use, lowest sequence, number of results, id length,
 *   id.
 * - Each result: sequence minus the lowest sequence, length plus 2, bytes. In the length field, 0 means that the result
 *   was too large or could not be encoded, and 1 that the command returned nothing.
 *
 * From version 2 on, the header ends with the rest of the `LogTime` state: `cappedAtMs` and `refusedClock`. Each id is
 * then followed by the estimate of the client's clock, and by `isEvictable`. A clock is stored as two counts: its
 * reading at the time of last use, and its highest offset from the log time (`furthestMs`) minus its current offset
 * (`aheadMs`).
 */
const MAGIC = Uint8Array.of(0x51, 0x53, 0x45, 0x53);
const RESULT_NOT_CACHED = 0;
const NOTHING_RETURNED = 1;
const LENGTH_OFFSET = 2;
const MAX_ID_BYTES = 128;

/** Encodes all sessions as of this call. Produces one chunk per session, lazily. */
export function encodeTable(table: SessionTable): Iterable<Uint8Array> {
  const { rules, time, limits, size } = table;
  const counts = [rules, time.nowMs, ...limitsToArray(limits), size];
  if (rules > FIRST_RULES) counts.push(time.cappedAtMs, time.refusedClock.usedAtMs, ...clockCounts(time.refusedClock));
  return tableChunks(packCounts(counts), table.snapshot(), rules);
}

function* tableChunks(head: Uint8Array, sessions: readonly SessionState[], rules: number): Generator<Uint8Array> {
  yield MAGIC;
  yield head;
  for (const session of sessions) yield encodeSession(session, rules);
}

function encodeSession(session: SessionState, rules: number): Uint8Array {
  const { number, id, usedAtMs, lowest, results, isEvictable } = session;
  const chunks = [packCounts([number, usedAtMs, lowest, results.size, id.length], encodeSessionId(id))];
  if (rules > FIRST_RULES) chunks.push(packCounts([...clockCounts(session), Number(isEvictable)]));
  const inOrder = results.values().sort((a, b) => a.order - b.order);
  for (const { sequence, bytes } of inOrder) chunks.push(encodeResult(sequence - lowest, bytes));
  return joinBytes(chunks);
}

function clockCounts({ usedAtMs, aheadMs, furthestMs }: ClientClock): number[] {
  return [usedAtMs + aheadMs, furthestMs - aheadMs];
}

function encodeResult(aboveLowest: number, bytes: Uint8Array | null): Uint8Array {
  if (bytes === NO_RESULT) return packCounts([aboveLowest, NOTHING_RETURNED]);
  if (bytes === null) return packCounts([aboveLowest, RESULT_NOT_CACHED]);
  return packCounts([aboveLowest, bytes.length + LENGTH_OFFSET], bytes);
}

/**
 * Reads the session table at the start of a snapshot. Rejects counts above the limits that a writer can reach.
 *
 * @throws MalformedError
 */
export async function readTable(reader: SnapshotReader): Promise<SessionTable> {
  const magic = await reader.bytes('its beginning', MAGIC.length);
  if (!MAGIC.every((byte, i) => magic[i] === byte)) throw malformedError('its header is missing');
  const table = new SessionTable();
  table.rules = await reader.count('its version');
  if (table.rules < FIRST_RULES || table.rules > NEWEST_RULES) {
    throw malformedError(
      `its version is ${table.rules}, and this server reads up to ${NEWEST_RULES}; install the version that wrote it`,
    );
  }
  table.time.nowMs = await reader.count('its time');
  const counts: number[] = [];
  for (const _ of limitsToArray(table.limits)) counts.push(await reader.count('a limit'));
  table.limits = limitsFromArray(counts) ?? fail('a limit is out of range');
  const sessions = await reader.count('its number of sessions', MAX_SESSIONS);
  if (table.rules > FIRST_RULES) {
    table.time.cappedAtMs = await reader.count('the time of a cut');
    table.time.refusedClock = await readClock(reader, await reader.count('the time of a clock'));
  }
  for (let i = 0; i < sessions; i++) table.add(await readSession(reader, table.rules));
  return table;
}

async function readSession(reader: SnapshotReader, rules: number): Promise<SessionState> {
  const number = await reader.count('the number of a session');
  const usedAtMs = await reader.count('the time of a session');
  const lowest = await reader.count('the lowest sequence of a session');
  const resultCount = await reader.count('the number of results', MAX_RESULTS);
  const length = await reader.count('the length of an id', MAX_ID_BYTES);
  const id = decodeSessionId(await reader.bytes('an id', length)) ?? fail('a session id is invalid');
  const clock = rules > FIRST_RULES ? await readClock(reader, usedAtMs) : unknownClock(usedAtMs);
  const session = newSession(number, id, clock);
  session.lowest = lowest;
  session.isEvictable = rules > FIRST_RULES && (await reader.count('whether a session is spare', 1)) === 1;
  for (let i = 0; i < resultCount; i++) {
    const sequence = lowest + (await reader.count('a sequence', MAX_RESULTS));
    session.results.set(sequence, CachedResult.fromSnapshot(sequence, i, await readResult(reader)));
  }
  return session;
}

async function readClock(reader: SnapshotReader, usedAtMs: number): Promise<ClientClock> {
  const aheadMs = (await reader.count('a clock')) - usedAtMs;
  return { usedAtMs, aheadMs, furthestMs: aheadMs + (await reader.count('how far a clock was ahead')) };
}

async function readResult(reader: SnapshotReader): Promise<Uint8Array | null> {
  const length = await reader.count('the length of a result', MAX_RESULT_BYTES + LENGTH_OFFSET);
  if (length === RESULT_NOT_CACHED) return null;
  if (length === NOTHING_RETURNED) return NO_RESULT;
  return reader.bytes('a result', length - LENGTH_OFFSET);
}

function fail(reason: string): never {
  throw malformedError(reason);
}
