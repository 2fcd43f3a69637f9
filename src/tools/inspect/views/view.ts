/**
 * Shared code for the views of the status page. A view is a list, detail page or search result of one component (a
 * "part"), and is read on demand at `/views/PART/VIEW`.
 */
import type { Clock } from '../../../base/core/clock.js';
import { InvalidOptionError, OverloadedError, QuorateError } from '../../../base/core/errors.js';
import { withTimeout } from '../../../base/waiting/index.js';
import { truncate } from '../kinds/engine-reader.js';
import type { ShownPayloads } from '../options.js';

/** The number of rows in a page of a list. */
export const PAGE_SIZE = 25;

/** The most characters of a value in a detail view. */
export const MAX_DETAIL_LENGTH = 100_000;

/** The most views that are read at the same time. */
const MAX_READS = 16;

/** Below the page's own timeout, so that the page can show the reason. */
const READ_TIMEOUT_MS = 4500;

/** A request for a view. */
export interface ViewRequest {
  readonly query: { get(name: string): string | null };
  readonly signal: AbortSignal;
  readonly payloads: ShownPayloads;
}

/** The views of a part, by name. */
export type Views = Readonly<Record<string, (request: ViewRequest) => Promise<object>>>;

/** The result of the view `find`. */
export interface SearchResult {
  /** Each item with the id: a description, and the query of its detail view. */
  readonly matches: readonly { readonly title: string; readonly query: Readonly<Record<string, string>> }[];
  /** Whether all items were searched. */
  readonly isComplete: boolean;
}

/** Reads views with a concurrency limit and a timeout, so that the status page cannot overload a storage engine. */
export class ViewReader {
  readonly #clock: Clock;
  #readsInFlight = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws QuorateError with code `not-found`; OverloadedError; TimeoutError */
  async read(views: Views, name: string, request: Omit<ViewRequest, 'signal'>): Promise<object> {
    if (!Object.hasOwn(views, name))
      throw new QuorateError(
        'not-found',
        `the part has no view ${name}; it has ${Object.keys(views).join(', ') || 'none'}`,
      );
    if (this.#readsInFlight >= MAX_READS) throw new OverloadedError('the number of views being read', MAX_READS);
    const timeoutOptions = { clock: this.#clock, timeoutMs: READ_TIMEOUT_MS, what: `the view ${name}` };
    return withTimeout(timeoutOptions, (signal) => {
      this.#readsInFlight++; // until the engine answers, which may be after the timeout
      return views[name]!({ ...request, signal }).finally(() => this.#readsInFlight--);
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
