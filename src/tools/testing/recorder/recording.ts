import { MalformedError } from '../../../core/errors.ts';
import { isNodeId, type NodeId } from '../../../core/node-id.ts';
import { readText } from '../../../core/text.ts';
import { fromJson, toJson } from './json.ts';

/** The traffic of one node's transport, in order. */
export interface Recording {
  /** The node that was recorded. */
  readonly node: NodeId;
  readonly events: readonly RecordedEvent[];
  /** Whether the recorder reached a limit, so that later events are missing. */
  readonly cut: boolean;
}

/** One recorded event. `at` counts milliseconds since the recording began; `peer` is the node at the other end. */
export type RecordedEvent =
  /** The node sent a message; `taken` is what `send` returned. */
  | {
      readonly type: 'send';
      readonly at: number;
      readonly channel: string;
      readonly peer: NodeId;
      readonly message: unknown;
      readonly taken: boolean;
    }
  /** The node received a message. */
  | {
      readonly type: 'receive';
      readonly at: number;
      readonly channel: string;
      readonly peer: NodeId;
      readonly message: unknown;
    }
  /** The node was notified that a peer connected or disconnected. */
  | {
      readonly type: 'peer';
      readonly at: number;
      readonly channel: string;
      readonly peer: NodeId;
      readonly up: boolean;
    };

/** The format version that this release writes. All earlier versions are read too. */
const VERSION = 1;

/** The last line of a recording that reached a limit. */
const TRUNCATION_MARKER = { type: 'cut' };

/** The first line of a recording. */
export function formatHeader(node: NodeId): string {
  return JSON.stringify({ recording: VERSION, node });
}

/** Formats a recorded event as one line of JSON. */
export function formatEvent(event: RecordedEvent): string {
  return JSON.stringify('message' in event ? { ...event, message: toJson(event.message) } : event);
}

/** Formats a recording as JSON lines: a header, then one event per line. {@link parseRecording} reads them. */
export function formatRecording({ node, events, cut }: Recording): string {
  const lines = [formatHeader(node), ...events.map(formatEvent), ...(cut ? [JSON.stringify(TRUNCATION_MARKER)] : [])];
  return `${lines.join('\n')}\n`;
}

/**
 * Parses a recording, or a script written by hand. `at` is optional, and defaults to that of the previous event, or 0.
 * `taken` defaults to true. Empty lines and lines that begin with `#` are skipped.
 *
 * @param text - the text, or the bytes of a file in UTF-8 or UTF-16
 * @throws MalformedError naming the line and what is wrong with it
 */
export function parseRecording(text: string | Uint8Array): Recording {
  const events: RecordedEvent[] = [];
  let node: NodeId | undefined;
  let cut = false;
  for (const [index, line] of readText(text).split('\n').entries()) {
    if (/^\s*(?:#|$)/.test(line)) continue;
    const where = `line ${index + 1}`;
    const fields = parseLine(line, where);
    if (node === undefined) node = parseHeader(fields, where);
    else if (fields.type === TRUNCATION_MARKER.type) cut = true;
    else events.push(parseEvent(fields, events.at(-1)?.at ?? 0, where));
  }
  if (node === undefined) throw new MalformedError('the recording is empty: it must begin with a header line');
  return { node, events, cut };
}

type Fields = Readonly<Record<string, unknown>>;

function parseLine(line: string, where: string): Fields {
  try {
    const value: unknown = JSON.parse(line);
    if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Fields;
  } catch (cause) {
    throw new MalformedError(`${where} is not valid JSON`, { cause });
  }
  throw new MalformedError(`${where} is not a JSON object`);
}

function parseHeader({ recording, node }: Fields, where: string): NodeId {
  const isKnown = typeof recording === 'number' && recording >= 1 && recording <= VERSION;
  if (isKnown && isNodeId(node)) return node;
  if (typeof recording === 'number' && !isKnown) {
    const remedy = `this version of quorate reads version ${VERSION}; use the one that wrote it`;
    throw new MalformedError(`${where}: the recording has version ${recording}, and ${remedy}`);
  }
  throw new MalformedError(`${where} must be the header, {"recording":1,"node":ID}`);
}

function parseEvent(fields: Fields, previousAt: number, where: string): RecordedEvent {
  const { type, at = previousAt, channel, peer, message, taken = true, up } = fields;
  if (typeof at !== 'number' || !(at >= previousAt && at < Infinity)) {
    throw new MalformedError(`${where}: "at" must be a number of milliseconds, at least ${previousAt}`);
  }
  if (typeof channel !== 'string' || channel === '') throw new MalformedError(`${where}: "channel" must be a name`);
  if (!isNodeId(peer)) throw new MalformedError(`${where}: "peer" must be the id of a node`);
  if (type === 'peer' && typeof up === 'boolean') return { type, at, channel, peer, up };
  if (type === 'peer') throw new MalformedError(`${where}: "up" must be true or false`);
  if (type !== 'send' && type !== 'receive') {
    throw new MalformedError(`${where}: "type" must be send, receive or peer`);
  }
  if (!('message' in fields)) throw new MalformedError(`${where}: "message" is missing`);
  if (type === 'receive') return { type, at, channel, peer, message: fromJson(message) };
  if (typeof taken !== 'boolean') throw new MalformedError(`${where}: "taken" must be true or false`);
  return { type, at, channel, peer, message: fromJson(message), taken };
}
