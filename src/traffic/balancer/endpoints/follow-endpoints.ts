import { describeValue, isQuorateError, QuorateError } from '../../../base/core/errors.js';
import { namesOf } from '../../../base/core/members.js';
import { checkNumber, checkOptionKeysLite, checkOptions } from '../../../base/core/options.js';
import { reasonOf } from '../../../base/core/reason.js';
import {
  createWarnOnce,
  resolveOnError,
  reporter,
  type LogOptions,
  type Report,
  type ReportOptions,
} from '../../../base/core/report.js';
import { checkSignal, unlessAborted, type Feed } from '../../../base/waiting/index.js';
import type { Endpoint } from '../../health/endpoint.js';
import type { Balancer } from '../balancer.js';
import { checkBalancer } from '../checks.js';
import { isMemberSource, type Members } from '../members/member-source.js';
import { replaceValidNodes } from '../replace-nodes.js';

/** Options of {@link followEndpoints}. */
export interface FollowEndpointsOptions extends LogOptions {
  /**
   * When this signal aborts, `followEndpoints` rejects, and ends the source unless it has other consumers. The balancer
   * keeps its servers.
   *
   * @defaultValue none
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with each list before it is applied to the balancer. Update health checks and grouping layers here. If it
   * throws, the list is not used.
   *
   * @defaultValue none
   */
  readonly onEndpoints?: (endpoints: readonly Endpoint[]) => void;
  /**
   * Called for each rejected list, with an {@link EndpointsRefusedError} or the balancer's error; the servers stay
   * unchanged. Also called for each entry skipped from a source with `skipInvalid`. If this function throws,
   * `followEndpoints` rejects.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * Whether to accept an empty list.
   *
   * @defaultValue false: an empty list more often means that discovery failed than that all servers are gone
   */
  readonly allowEmpty?: boolean;
  /** The maximum number of servers in a list. A longer list is rejected. @defaultValue 65536 */
  readonly maxNodes?: number;
}

/**
 * Keeps a balancer's servers in sync with a source: adds new servers, removes missing ones, and sets weights.
 * A weight that you set yourself, such as 0 to drain a server, stays until the source changes that server's weight.
 * That needs the balancer's `stateOf`: a bare hash, such as a `HashRing`, gets the source's weights with each list.
 * The source is `dnsEndpoints` from `quorate/health/node`, or any async iterable that yields the whole list each time,
 * as names or {@link Endpoint}s. A fixed list, or the names in a record of addresses, count as a source of one list.
 *
 * The last good list stays if the source fails, or yields an empty or invalid list. If the source has
 * `skipInvalid: true`, as registries and `memberEndpoints` do, only the invalid entries are skipped.
 *
 * Resolves when the source ends. It runs in the background and does not keep the process alive. O(servers) per list.
 *
 * To skip invalid entries in a custom source, use `Object.assign(source, { skipInvalid: true })`. If the balancer then
 * rejects a server's weight, that server stays unchanged. A source reports its own failed queries. Only `onError` is
 * told about an empty list from a registry.
 *
 * @throws InvalidOptionError for an invalid option; the signal's reason if it aborts; any error that the source throws
 */
export async function followEndpoints(
  balancer: Pick<Balancer, 'nodes' | 'add'> & { remove(node: string): unknown },
  source: Members,
  options: FollowEndpointsOptions = {},
): Promise<void> {
  checkOptions('options', options);
  const warn = createWarnOnce(options);
  checkOptionKeysLite('followEndpoints', options, 'signal onEndpoints onError log allowEmpty maxNodes', warn);
  checkBalancer('balancer', balancer);
  const { signal, onEndpoints, allowEmpty = false } = options;
  const onError = resolveOnError(options) ?? sourceReporter(options, source);
  const maxNodes = checkNumber('maxNodes', options.maxNodes ?? MAX_NODES, { min: 1 });
  const rules = { signal, maxNodes, onEndpoints, onError, allowsEmpty: () => allowEmpty };
  await followSource(balancer, isMemberSource(source) ? source : once(namesOf('source', source)), rules);
}

async function* once(names: readonly string[]): AsyncGenerator<readonly string[], void> {
  yield names;
}

const MAX_NODES = 65_536;

/** A balancer, a hash ring, or anything else that holds a set of servers. */
export type HasNodes = Pick<Balancer, 'nodes' | 'add' | 'stateOf'> & { remove(node: string): unknown };

/** How {@link followSource} treats each list. */
export interface FollowRules<List> {
  readonly signal?: AbortSignal | undefined;
  readonly maxNodes?: number;
  /** Converts a list to endpoints. If `skipped` is given, the errors of invalid entries go there. */
  readonly read?: (list: List, skipped: unknown[] | undefined) => unknown;
  readonly allowsEmpty: () => boolean;
  /** Called before a list is applied. If it throws, the list is not used. */
  readonly onEndpoints?: ((endpoints: readonly Endpoint[]) => void) | undefined;
  readonly onApplied?: () => void;
  readonly onError: Report;
}

/** Applies each list of a source to a balancer, until the source ends. Every part that takes a source runs this loop. */
export async function followSource<List>(
  balancer: HasNodes,
  source: AsyncIterable<List>,
  { signal, maxNodes = MAX_NODES, read, allowsEmpty, onEndpoints, onApplied, onError }: FollowRules<List>,
): Promise<void> {
  const shared = source as Partial<Feed<List>>;
  if (shared.isAbandoned === true) return onError(abandonedError());
  checkSignal(signal);
  let lastWeights = new Map<string, SourceWeight>();
  for await (const list of untilAborted(shared.openReader?.() ?? source, signal)) {
    const errors: unknown[] = [];
    const skipped = skipsInvalid(source) ? errors : undefined;
    try {
      const endpoints = checkEndpoints(read ? read(list, skipped) : list, maxNodes, skipped);
      if (endpoints.length === 0 && errors.length > 0) throw errors.pop();
      if (endpoints.length === 0 && !allowsEmpty()) throw emptyListError();
      onEndpoints?.(endpoints);
      const weights = new Map(endpoints.map(({ node, weight = 1 }) => [node, weight]));
      lastWeights = applyWeights(balancer, weights, lastWeights, skipped);
      onApplied?.();
    } catch (error) {
      errors.push(error);
    }
    for (const error of errors) onError(error);
  }
}

/**
 * A server's weight as listed by the source, and as stored by the balancer. They differ if a custom balancer's `add`
 * scales weights.
 */
interface SourceWeight {
  readonly listed: number;
  readonly applied: number | undefined;
}

/**
 * Applies the source's servers and weights to the balancer. A weight that the user set directly, such as 0 to drain a
 * server, is kept until the source changes that server's weight.
 */
function applyWeights(
  balancer: HasNodes,
  weights: ReadonlyMap<string, number>,
  lastWeights: ReadonlyMap<string, SourceWeight>,
  skipped: unknown[] | undefined,
): Map<string, SourceWeight> {
  const userWeights = new Map<string, number>();
  for (const [node, { listed, applied }] of lastWeights) {
    const current = balancer.stateOf?.(node)?.weight;
    if (weights.get(node) === listed && current !== undefined && current !== applied) userWeights.set(node, current);
  }
  replaceValidNodes(balancer, new Map([...weights, ...userWeights]), skipped);
  const next = new Map<string, SourceWeight>();
  for (const [node, listed] of weights)
    next.set(
      node,
      userWeights.has(node) ? lastWeights.get(node)! : { listed, applied: balancer.stateOf?.(node)?.weight },
    );
  return next;
}

/**
 * Creates the error reporter for a source of servers. An empty registry and a closed source are normal, so they go to
 * `onError` but are not logged.
 */
export function sourceReporter(options: ReportOptions, source: object): Report {
  const report = reporter(options, 'the list of servers was not updated');
  if (resolveOnError(options)) return report;
  return (error) => {
    const isClosed = isQuorateError(error, 'closed') || (Object(error) as Partial<Error>).name === 'AbortError';
    if (!isClosed && !(skipsInvalid(source) && noServersReason(error) === undefined)) report(error);
  };
}

/** Yields the values of `source`. Throws `signal.reason` as soon as the signal aborts, even if the source is stuck. */
async function* untilAborted<T>(source: AsyncIterable<T>, signal: AbortSignal | undefined): AsyncGenerator<T, void> {
  const iterator = source[Symbol.asyncIterator]();
  try {
    for (;;) {
      const result = await unlessAborted(Promise.resolve(iterator.next()), signal);
      checkSignal(signal);
      if (result.done === true) return;
      yield result.value;
    }
  } finally {
    void closeIterator(iterator); // not awaited, since the generator may be stuck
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
