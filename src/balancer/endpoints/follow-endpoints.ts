import {
  checkNumber,
  checkOptionKeys,
  checkOptions,
  isQuorateError,
  reporter,
  type LogOptions,
  type Report,
  type ReportOptions,
} from '../../core/index.js';
import type { Endpoint } from '../../health/index.js';
import { checkSignal, unlessAborted } from '../../waiting/index.js';
import type { Balancer } from '../balancer.js';
import { checkBalancer } from '../checks.js';
import { replaceValidNodes } from '../replace-nodes.js';
import { checkEndpoints, EndpointsRefusedError, IS_EMPTY, reasonForNone, skipsInvalid } from './check-endpoints.js';

/** Options of {@link followEndpoints}. */
export interface FollowEndpointsOptions extends LogOptions {
  /** Stops following, and ends the source. The servers stay. @defaultValue none */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called with each list before its servers are in the balancer: tell health checks and layers of groups here. If it
   * throws the list is not used.
   *
   * @defaultValue none
   */
  readonly onEndpoints?: (endpoints: readonly Endpoint[]) => void;
  /**
   * Called for each list that is not used ({@link EndpointsRefusedError}, or the error of the balancer). The servers stay
   * as they are. Also called for each entry that is left out of a source with `skipInvalid`. If it throws, following ends.
   *
   * @defaultValue `log` gets it
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * Whether a list without servers is used.
   *
   * @defaultValue false: a discovery more often fails than a whole fleet
   */
  readonly allowEmpty?: boolean;
  /** How many servers a list may have; longer ones are not used. @defaultValue 65536 */
  readonly maxNodes?: number;
}

/**
 * Keeps the servers of a balancer as a source lists them: `dnsEndpoints` of `quorate/health/node`, or any async iterable
 * that yields the whole list each time, as names or {@link Endpoint}s. New servers are added, missing ones removed, weights
 * set.
 *
 * The last good list stays when the source fails, or yields an empty or invalid list. If the source has the property
 * `skipInvalid: true`, as those of registries and of `memberEndpoints` have, only the invalid entries are left out.
 *
 * Resolves when the source ends. It is work in the background, and does not keep the process alive. O(servers) a list.
 *
 * @throws InvalidOptionError, the reason of the signal, and what the source throws
 */
export async function followEndpoints(
  balancer: Pick<Balancer, 'nodes' | 'add'> & { remove(node: string): unknown },
  source: AsyncIterable<readonly Endpoint[] | readonly string[]>,
  options: FollowEndpointsOptions = {},
): Promise<void> {
  checkOptionKeys(
    'followEndpoints',
    checkOptions('options', options),
    'signal onEndpoints onError log allowEmpty maxNodes',
  );
  checkBalancer('balancer', balancer);
  const { signal, onEndpoints, onError = sourceReporter(options, source), allowEmpty = false } = options;
  const maxNodes = checkNumber('maxNodes', options.maxNodes ?? 65_536, { min: 1 });
  for await (const list of untilAborted(source, signal)) {
    const errors: unknown[] = [];
    const skipped = skipsInvalid(source) ? errors : undefined;
    try {
      const endpoints = checkEndpoints(list, maxNodes, skipped);
      if (endpoints.length === 0 && errors.length > 0) throw errors.pop();
      if (endpoints.length === 0 && !allowEmpty) throw new EndpointsRefusedError(IS_EMPTY);
      onEndpoints?.(endpoints);
      replaceValidNodes(
        balancer,
        endpoints.map(({ node, weight = 1 }) => [node, weight] as const),
        skipped,
      );
    } catch (error) {
      errors.push(error);
    }
    for (const error of errors) onError(error);
  }
}

/**
 * Reports the failures of a source of servers. Only `onError` hears of what healthy programs meet, too: a registry in
 * which nobody is registered at the moment, and a source that was closed.
 */
export function sourceReporter(options: ReportOptions, source: object): Report {
  const report = reporter(options, 'the list of servers was not updated');
  if (options.onError !== undefined) return report;
  return (error) => {
    const isOver = isQuorateError(error, 'closed') || (Object(error) as Partial<Error>).name === 'AbortError';
    if (!isOver && !(skipsInvalid(source) && reasonForNone(error) === undefined)) report(error);
  };
}

/** The same values; throws the reason of the signal as soon as that aborts, even while the source does not answer. */
async function* untilAborted<T>(source: AsyncIterable<T>, signal: AbortSignal | undefined): AsyncGenerator<T, void> {
  checkSignal(signal);
  const iterator = source[Symbol.asyncIterator]();
  try {
    for (;;) {
      const result = await unlessAborted(Promise.resolve(iterator.next()), signal);
      checkSignal(signal);
      if (result.done === true) return;
      yield result.value;
    }
  } finally {
    void end(iterator); // not waited for: a generator that is stuck ends when it goes on
  }
}

async function end(iterator: AsyncIterator<unknown>): Promise<void> {
  try {
    await iterator.return?.();
  } catch {
    // it is over, however that went
  }
}
