/** Reads a source of members: validates each list, and hands the good ones to the part that follows the source. */
import { describeValue, isQuorateError, QuorateError } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';
import { resolveOnError, type Report, type ReportOptions, Reporter } from '../../core/report.ts';
import type { Follower } from '../../core/waiting/feed.ts';
import { checkSignal, unlessAborted, type Feed } from '../../core/waiting/index.ts';
import type { Endpoint } from './endpoint.ts';
import type { MemberSource } from './member-source.ts';

/** The default limit on the entries of a list. */
export const MAX_NODES = 65_536;

/** Uses a list, or throws to reject it. If `skipped` is given, the errors of invalid entries go there. */
export type ApplyList = (endpoints: readonly Endpoint[], skipped: unknown[] | undefined) => void;

/** How {@link followSource} treats each list. */
export interface FollowRules<List> {
  readonly signal?: AbortSignal | undefined;
  readonly maxNodes?: number;
  readonly follower?: Follower;
  /** Converts a list to endpoints. If `skipped` is given, the errors of invalid entries go there. */
  readonly read?: (list: List, skipped: unknown[] | undefined) => unknown;
  /** `undefined` leaves the choice to the source. */
  readonly allowEmpty: boolean | undefined;
  readonly apply: ApplyList;
  readonly onError: Report;
}

/** Applies each list of a source, until the source ends. Every part that takes a source runs this loop. */
export async function followSource<List>(
  source: AsyncIterable<List>,
  { signal, maxNodes = MAX_NODES, follower = {}, read, allowEmpty, apply, onError }: FollowRules<List>,
): Promise<void> {
  const shared = source as Partial<Feed<List>>;
  if (shared.isAbandoned === true) return onError(abandonedError());
  checkSignal(signal);
  const allowsEmpty = allowEmpty ?? (source as Partial<MemberSource>).allowEmpty === true;
  const iterator =
    shared.isAbandoned === false ? shared[Symbol.asyncIterator]!(follower) : source[Symbol.asyncIterator]();
  for await (const list of readShared(iterator, signal)) {
    const errors: unknown[] = [];
    const skipped = skipsInvalid(source) ? errors : undefined;
    try {
      const endpoints = checkEndpoints(read ? read(list, skipped) : list, maxNodes, skipped);
      if (endpoints.length === 0 && errors.length > 0) throw errors.pop();
      if (endpoints.length === 0 && !allowsEmpty) throw emptyListError();
      apply(endpoints, skipped);
    } catch (error) {
      errors.push(error);
    }
    for (const error of errors) onError(error);
  }
}

/**
 * Creates the error reporter for a source of servers. An empty registry and a closed source are normal, so they go to
 * `onError` but are not logged.
 */
export function sourceReporter(options: ReportOptions, source: object): Report {
  const report = new Reporter(options).failures('the list of servers was not updated');
  if (resolveOnError(options)) return report;
  return (error) => {
    const isClosed = isQuorateError(error, 'closed') || (Object(error) as Partial<Error>).name === 'AbortError';
    if (!isClosed && !(skipsInvalid(source) && noServersReason(error) === undefined)) report(error);
  };
}

/** One result of an iterator, and the read that follows it. */
interface Link<T> {
  readonly result: IteratorResult<T>;
  next?: Promise<Link<T>>;
}

/** The consumers of each iterator. A generator is its own iterator, so all its consumers have to share the reads. */
const readings = /* @__PURE__ */ new WeakMap<object, { consumers: number; latest: Promise<Link<unknown>> }>();

/**
 * Yields the latest value of an iterator and all later ones. Throws `signal.reason` as soon as the signal aborts, even
 * if the iterator is stuck. The last consumer to stop ends the iterator.
 */
async function* readShared<T>(iterator: AsyncIterator<T>, signal: AbortSignal | undefined): AsyncGenerator<T, void> {
  const read = async (): Promise<Link<T>> => ({ result: await iterator.next() });
  const reading = readings.getOrInsertComputed(iterator, () => ({ consumers: 0, latest: read() }));
  reading.consumers++;
  try {
    for (let pending = reading.latest as Promise<Link<T>>; ;) {
      const link = await unlessAborted(pending, signal);
      checkSignal(signal);
      if (link.result.done === true) return;
      reading.latest = pending;
      yield link.result.value;
      pending = link.next ??= read();
    }
  } finally {
    if (--reading.consumers === 0) {
      readings.delete(iterator);
      void closeIterator(iterator); // not awaited, since a generator may be stuck
    }
  }
}

async function closeIterator(iterator: AsyncIterator<unknown>): Promise<void> {
  try {
    await iterator.return?.();
  } catch {
    // The source is no longer used, so its error does not matter.
  }
}

/**
 * A list of servers was invalid, so the last good list stays. For a source with `skipInvalid`, it means that one entry
 * was skipped. Code `endpoints-refused`.
 */
export class EndpointsRefusedError extends QuorateError {
  static override get name(): string {
    return 'EndpointsRefusedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** Whether the list had no servers. @internal */
  declare isEmpty?: true;

  constructor(message: string, options: { readonly cause?: unknown; readonly isEntry?: boolean } = {}) {
    const summary = options.isEntry ? 'an entry in a server list was skipped' : 'a server list was rejected';
    super('endpoints-refused', `${summary}: ${message}`, options);
  }
}

const NAME = /^[\x21-\x7e]{1,512}$/;

function emptyListError(): EndpointsRefusedError {
  const error = new EndpointsRefusedError('it is empty; set allowEmpty to accept empty lists');
  error.isEmpty = true;
  return error;
}

function abandonedError(): EndpointsRefusedError {
  return new EndpointsRefusedError('its source ended when its last consumer stopped; create a new source');
}

/** The hint for a user who passes registry instances instead of endpoints. */
export const USE_ENDPOINTS_HINT = '; with a registry, pass endpoints(), not watch() or list()';

/**
 * Whether a source wants invalid entries skipped, instead of the whole list rejected. In such a source each process
 * registers its own entry, so one bad entry says nothing about the others.
 */
export function skipsInvalid(source: object): boolean {
  return (source as { readonly skipInvalid?: unknown }).skipInvalid === true;
}

/**
 * The explanation to append to "there are no servers". Returns `undefined` if the source had no error, or only an empty
 * list.
 */
export function noServersReason(error: unknown): string | undefined {
  const isEmpty = error instanceof EndpointsRefusedError && error.isEmpty === true;
  return error === undefined || isEmpty ? undefined : reasonOf(error);
}

/**
 * Validates an untrusted server list, and drops unknown fields.
 *
 * @param skipped - if given, invalid entries are skipped, and their errors are appended to this array
 * @throws EndpointsRefusedError for any invalid entry otherwise, because a partial list would remove healthy servers
 */
function checkEndpoints(list: unknown, maxNodes: number, skipped?: unknown[]): readonly Endpoint[] {
  if (!Array.isArray(list)) throw new EndpointsRefusedError(`it must be an array, but is ${describeValue(list)}`);
  if (list.length > maxNodes)
    throw new EndpointsRefusedError(`it has ${list.length} servers, more than maxNodes, which is ${maxNodes}`);
  const endpoints: Endpoint[] = [];
  for (const [index, value] of list.entries()) {
    const parsed = readEndpoint(value, index);
    if (typeof parsed !== 'string') endpoints.push(parsed);
    else if (skipped === undefined) throw new EndpointsRefusedError(parsed);
    else skipped.push(new EndpointsRefusedError(parsed, { isEntry: true }));
  }
  return endpoints;
}

/** Returns the parsed endpoint, or an error message. */
function readEndpoint(value: unknown, index: number): Endpoint | string {
  const fields = typeof value === 'string' ? { node: value } : value;
  const { node, weight, priority, zone } = (fields ?? {}) as { readonly [Field in keyof Endpoint]?: unknown };
  if (typeof node !== 'string' || !NAME.test(node)) {
    const remedy = 'address' in Object(value) ? USE_ENDPOINTS_HINT : '';
    return `entry ${index} must have a name of 1 to 512 printable ASCII characters without spaces${remedy}`;
  }
  if (weight !== undefined && !(isNumber(weight) && weight >= 0))
    return `the weight of ${node} must be a number from 0`;
  if (priority !== undefined && !(isNumber(priority) && priority >= 0 && priority % 1 === 0))
    return `the priority of ${node} must be a whole number from 0`;
  if (zone !== undefined && !(typeof zone === 'string' && NAME.test(zone))) return `the zone of ${node} must be a name`;
  return {
    node,
    ...(weight === undefined ? {} : { weight }),
    ...(priority === undefined ? {} : { priority }),
    ...(zone === undefined ? {} : { zone }),
  };
}

function isNumber(value: unknown): value is number {
  return typeof value === 'number' && Number.isFinite(value);
}
