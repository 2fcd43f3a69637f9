/**
 * Shared code for the views of the status page. A view is a list, detail page or search result of one component (a
 * "part"), and is read on demand at `/views/PART/VIEW`.
 */
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError, OverloadedError, QuorateError } from '../../../core/errors.ts';
import { withTimeout } from '../../../core/waiting/index.ts';
import { truncate } from '../kinds/engine-reader.ts';
import type { ShownPayloads } from '../options.ts';

/** The number of rows in a page of a list. */
export const PAGE_SIZE = 25;

/** The most characters of a value in a detail view. */
export const MAX_DETAIL_LENGTH = 100_000;

/** The most views that are read at the same time. */
const MAX_READS = 16;

/** Below the page's own timeout, so that the page can show the reason. */
const READ_TIMEOUT_MS = 4500;

/** A search starts no further scan after this time, so that it returns a partial result instead of a timeout. */
const SCAN_MS = 2500;

/** The most matches that one search returns for a part. */
export const MAX_MATCHES = 100;

/** A request for a view. */
export interface ViewRequest {
  readonly query: { get(name: string): string | null };
  readonly signal: AbortSignal;
  readonly payloads: ShownPayloads;
  /** Whether the time for optional reads is over. */
  readonly isLate: () => boolean;
}

/** The views of a part, by name. */
export type Views = Readonly<Record<string, (request: ViewRequest) => Promise<object>>>;

/** An item that a search has found. */
export interface Match {
  readonly title: string;
  /** The query of the item's detail view. */
  readonly query: Readonly<Record<string, string>>;
  /** Identifies the item in any state. With this query, the view `match` reads the item again. */
  readonly item: Readonly<Record<string, string>>;
}

/** The result of the view `find`. */
export interface SearchResult<Found extends Match = Match> {
  /** The items whose id or key contains the wanted text. */
  readonly matches: readonly Found[];
  /** Whether `unsearched` is empty. */
  readonly isComplete: boolean;
  /** Describes the items that the search left out. */
  readonly unsearched: readonly string[];
}

export function toSearchResult<Found extends Match>(
  matches: readonly Found[],
  unsearched: readonly string[],
): SearchResult<Found> {
  return { matches, isComplete: unsearched.length === 0, unsearched };
}

/**
 * Returns a test of whether an id or key contains `wanted` between separators. So `order-1` is found in `order-1-paid`
 * and `ann/order-1`, but not in `order-12`.
 */
export function createMatcher(wanted: string): (text: string | null) => boolean {
  const pattern = new RegExp(`(?<![\\p{L}\\p{N}])${RegExp.escape(wanted)}(?![\\p{L}\\p{N}])`, 'u');
  return (text) => text !== null && pattern.test(text);
}

/** Reads views with a concurrency limit and a timeout, so that the status page cannot overload a storage engine. */
export class ViewReader {
  readonly #clock: Clock;
  #readsInFlight = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws QuorateError with code `not-found`; OverloadedError; TimeoutError */
  async read(views: Views, name: string, request: Omit<ViewRequest, 'signal' | 'isLate'>): Promise<object> {
    if (!Object.hasOwn(views, name))
      throw new QuorateError(
        'not-found',
        `the part has no view ${name}; it has ${Object.keys(views).join(', ') || 'none'}`,
      );
    if (this.#readsInFlight >= MAX_READS) throw new OverloadedError('the number of views being read', MAX_READS);
    const timeoutOptions = { clock: this.#clock, timeoutMs: READ_TIMEOUT_MS, what: 'the engine' };
    const lateAt = this.#clock.now() + SCAN_MS;
    const isLate = (): boolean => this.#clock.now() >= lateAt;
    return withTimeout(timeoutOptions, (signal) => {
      this.#readsInFlight++; // until the engine answers, which may be after the timeout
      return views[name]!({ ...request, signal, isLate }).finally(() => this.#readsInFlight--);
    });
  }
}

/** Returns a required query parameter. @throws InvalidOptionError */
export function parameter<Value extends string = string>(
  query: ViewRequest['query'],
  name: string,
  choices?: readonly Value[],
): Value {
  const value = query.get(name) as Value | null;
  if (value && choices?.includes(value) !== false) return value;
  throw new InvalidOptionError(name, value, choices ? `one of ${choices.join(', ')}` : 'a query parameter');
}

/** Formats a user's value as indented JSON; empty for `undefined`. */
export function formatJson(value: unknown, maxLength = MAX_DETAIL_LENGTH): string {
  return truncate(JSON.stringify(value, null, 2), maxLength);
}
