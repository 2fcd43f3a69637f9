import type { QuorateError } from '../../base/core/errors.js';
import { MAX_STREAMS, type StreamDefinition } from './engine.js';
import { streamFull } from './errors.js';

/** The name suffix of dead-letter streams. They have a separate quota, so that users' streams cannot exhaust it. */
export const DEAD_SUFFIX = '.dead';

export const MAX_DEAD_STREAMS = 10_000;

/** The maximum number of streams in a listing. */
export const MAX_LISTED = MAX_STREAMS + MAX_DEAD_STREAMS;

export function isOfDeadLetters(name: string): boolean {
  return name.endsWith(DEAD_SUFFIX);
}

/** The quota for streams of this kind: regular or dead-letter. */
export function mostStreamsLike(name: string): number {
  return isOfDeadLetters(name) ? MAX_DEAD_STREAMS : MAX_STREAMS;
}

/** Whether the quota allows a new stream with this name. */
export function hasRoomFor(name: string, streams: ReadonlyMap<string, unknown>): boolean {
  const most = mostStreamsLike(name);
  const isAlike = (other: string): boolean => isOfDeadLetters(other) === isOfDeadLetters(name);
  return streams.size < most || [...streams.keys()].filter(isAlike).length < most;
}

/** Creates the `stream-full` error for an exhausted quota. */
export function tooManyStreams(stream: StreamDefinition): QuorateError {
  const kind = isOfDeadLetters(stream.name) ? 'streams of dead letters' : 'streams';
  return streamFull(stream, `there may be ${mostStreamsLike(stream.name)} ${kind}; delete some`);
}
