import type { QuorateError } from '../../base/core/errors.js';
import { MAX_STREAMS, type StreamDefinition } from './engine.js';
import { streamFull } from './errors.js';

/** Ends the name of each stream of dead letters. These are counted apart, so that users' streams cannot take their room. */
export const DEAD_SUFFIX = '.dead';

export const MAX_DEAD_STREAMS = 10_000;

/** How many streams a list has at most. */
export const MAX_LISTED = MAX_STREAMS + MAX_DEAD_STREAMS;

export function isOfDeadLetters(name: string): boolean {
  return name.endsWith(DEAD_SUFFIX);
}

/** How many streams of the same kind as this one an engine may have. */
export function mostStreamsLike(name: string): number {
  return isOfDeadLetters(name) ? MAX_DEAD_STREAMS : MAX_STREAMS;
}

/** Whether a new stream fits beside the existing ones. */
export function hasRoomFor(name: string, streams: ReadonlyMap<string, unknown>): boolean {
  const most = mostStreamsLike(name);
  const isAlike = (other: string): boolean => isOfDeadLetters(other) === isOfDeadLetters(name);
  return streams.size < most || [...streams.keys()].filter(isAlike).length < most;
}

/** Code `stream-full`. */
export function tooManyStreams(stream: StreamDefinition): QuorateError {
  const kind = isOfDeadLetters(stream.name) ? 'streams of dead letters' : 'streams';
  return streamFull(stream, `there may be ${mostStreamsLike(stream.name)} ${kind}; delete some`);
}
