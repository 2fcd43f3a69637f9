/**
 * Run-time checks that catch common mistakes in the `initial` and `evolve` callbacks and the streams given to
 * aggregates and projections.
 */
import { checkSync, isGenerator, tryOrUndefined } from '../../../core/callback-results.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { isNativePromise } from '../../../core/realms.ts';
import type { LogOptions } from '../../../core/report.ts';
import type { Log } from '../log.ts';
import type { Offsets } from '../position.ts';
import type { Stream, StreamParts } from '../stream.ts';
import { serializeState } from './state-text.ts';

/**
 * Wraps `initial` to throw if the states that it returns share an object that was mutated. The wrapper keeps the first
 * state as a canary and never hands it out, so the canary can change only through a shared object.
 */
export function checkedInitial<State>({ name }: Log, initial: () => State): () => State {
  const create = (): State => checkSync('initial', initial());
  let canary: { readonly state: State; readonly text: string | undefined } | undefined;
  return () => {
    const state = canary === undefined ? create() : canary.state;
    const text = trySerialize(state);
    canary ??= { state, text };
    if (text === canary.text) return create();
    const problem = `in the stream ${name}, the results of initial share an object that evolve has changed`;
    throw new QuorateError('invalid-option', `${problem}; return a new object, such as structuredClone(state)`);
  };
}

function trySerialize(state: unknown): string | undefined {
  // Ignore encoding errors here, because `Snapshots` already reports them.
  return tryOrUndefined(() => serializeState(state));
}

/**
 * Checks what `evolve` returned. A `switch` without a case for an event returns `undefined`.
 *
 * @throws InvalidOptionError
 */
export function checkEvolved<State>(state: State): State {
  if (state !== undefined && !isNativePromise(state) && !isGenerator(state)) return state;
  if (isNativePromise(state)) state.catch(() => null); // the caller gets the error below
  throw new InvalidOptionError('the result of evolve', state, 'the next state (not a promise) for every type of event');
}

/** Returns the internals of a stream, which must have the JSON format. @throws InvalidOptionError */
export function partsOf(stream: Pick<Stream, 'parts'>): StreamParts {
  const { parts } = Object(stream) as Partial<Stream>;
  if (parts === undefined) throw new InvalidOptionError('stream', stream, 'what streams.stream(name) returns');
  if (parts.format.isJson === true) return parts;
  throw new InvalidOptionError('format', 'bytes', 'left out for the stream of an aggregate, a projection or an outbox');
}

/** Warns if a projection is built from a stream whose first records are gone. */
export function warnIfTrimmed({ name, link }: Log, start: Offsets, options: LogOptions): void {
  if ([...start.values()].every((offset) => offset === 0)) return;
  const problem = `the stream ${name} was trimmed, so a projection that is not built yet may lack its oldest records`;
  link.reporter.inherit(options).warn('trimmed', `${problem}; if it needs them all, use a stream without retention`);
}
