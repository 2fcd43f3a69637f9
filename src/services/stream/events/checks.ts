import { InvalidOptionError } from '../../../base/core/errors.js';
import { JSON_FORMAT } from '../record.js';
import type { Stream, StreamParts } from '../stream.js';

/** Checks what `evolve` returned. A `switch` without a case for an event returns `undefined`. @throws InvalidOptionError */
export function checkEvolved<State>(state: State): State {
  if (state !== undefined && !(state instanceof Promise)) return state;
  if (state instanceof Promise) state.catch(() => null); // the caller gets the error below
  throw new InvalidOptionError('the result of evolve', state, 'the next state (not a promise) for every type of event');
}

/** The parts of a stream of JSON. @throws InvalidOptionError */
export function partsOf(stream: Pick<Stream, 'parts'>): StreamParts {
  const { parts } = Object(stream) as Partial<Stream>;
  if (parts === undefined) throw new InvalidOptionError('stream', stream, 'what streams.stream(name) returns');
  if (parts.format === JSON_FORMAT) return parts;
  throw new InvalidOptionError('format', 'bytes', 'left out for the stream of an aggregate, a projection or an outbox');
}
