import type { QuorateError } from '../../core/errors.ts';
import { MAX_STREAMS, type StreamDefinition } from './engine.ts';
import { streamFull } from './errors.ts';

/** The name suffix of dead-letter streams. They have a separate quota, so that users' streams cannot exhaust it. */
export const DEAD_SUFFIX = '.dead';

export const MAX_DEAD_STREAMS = 10_000;

/** The maximum number of streams in a listing. */
export const MAX_LISTED = MAX_STREAMS + MAX_DEAD_STREAMS;

export function isDeadLetterStream(name: string): boolean {
  return name.endsWith(DEAD_SUFFIX);
}

/** The quota for streams of this kind: regular or dead-letter. */
export function streamQuotaOf(name: string): number {
  return isDeadLetterStream(name) ? MAX_DEAD_STREAMS : MAX_STREAMS;
}

/** Whether the quota allows a new stream with this name. */
export function canCreateStream(name: string, streams: ReadonlyMap<string, unknown>): boolean {
  const quota = streamQuotaOf(name);
  const isSameKind = (other: string): boolean => isDeadLetterStream(other) === isDeadLetterStream(name);
  return streams.size < quota || [...streams.keys()].filter(isSameKind).length < quota;
}

/** Creates the `stream-full` error for an exhausted quota. */
export function tooManyStreams(stream: StreamDefinition): QuorateError {
  const kind = isDeadLetterStream(stream.name) ? 'streams of dead letters' : 'streams';
  return streamFull(stream, `there may be ${streamQuotaOf(stream.name)} ${kind}; delete some`);
}
