import type { Clock } from '../../core/clock.ts';
import { ClosedError, QuorateError } from '../../core/errors.ts';
import { type Report, type ReportOptions, Reporter, type Warner } from '../../core/report.ts';
import { checkReadyOptions, type ReadyOptions } from '../requests/ready-options.ts';
import { followSource, noServersReason, sourceReporter, type ApplyList, type FollowRules } from './follow-source.ts';
import { isProvisional, type MemberSource } from './member-source.ts';
import { PeerWaits } from './peer-waits.ts';

interface FollowerRules<List> extends Omit<FollowRules<List>, 'signal' | 'onError'> {
  /** Called with each error of the source or its lists. Returns `true` if the error needs no report. */
  readonly handles?: (error: unknown) => boolean;
}

/** What a part needs, apart from a known list, to be ready. */
interface Readiness {
  /** Returns what is still missing; `undefined` if nothing is. */
  readonly missing: () => string | undefined;
  /** Called while something is missing, for example to connect. */
  readonly prepare?: () => void;
}

/** How often `ready` checks its condition. A new list causes a check at once. */
const READY_POLL_MS = 25;

/** Follows a part's source of members until the part closes, and tells whether the list is known. */
export class SourceFollower {
  /** Whether the part has a list that is not provisional. A part without a source always has one. */
  isKnown = true;
  /** The last failure of the source, or the last invalid list. */
  error: unknown;
  readonly #name: string;
  readonly #clock: Clock;
  readonly #options: ReportOptions;
  readonly #warner: Warner;
  readonly #shutdown = new AbortController();
  readonly #waits: PeerWaits;

  /** @param name - names the part in errors */
  constructor(name: string, clock: Clock, options: ReportOptions) {
    this.#name = name;
    this.#clock = clock;
    this.#options = options;
    this.#warner = new Reporter(options);
    this.#waits = new PeerWaits(clock, READY_POLL_MS);
  }

  get isClosed(): boolean {
    return this.#shutdown.signal.aborted;
  }

  /** Applies each list. Resolves when the source has ended or failed, or the part has closed. */
  async follow<List>(source: AsyncIterable<List>, rules: FollowerRules<List>): Promise<void> {
    const report = sourceReporter(this.#options, source);
    const isComplete = (): boolean => !isProvisional(source as Partial<MemberSource>, rules.follower);
    const onError: Report = (error) => {
      if (this.isClosed) return;
      this.error = error;
      if (noServersReason(error) === undefined) this.isKnown ||= isComplete(); // an empty list is a list too
      if (rules.handles?.(error) !== true) report(error);
      this.#waits.wake();
    };
    const apply: ApplyList = (endpoints, skipped) => {
      rules.apply(endpoints, skipped);
      this.error = undefined;
      this.isKnown ||= isComplete();
      this.#waits.wake();
    };
    this.isKnown = false;
    const { signal } = this.#shutdown;
    await followSource(source, {
      ...rules,
      signal,
      follower: { ...rules.follower, awaitsKnown: true },
      apply,
      onError,
    }).catch(onError);
  }

  /** Replaces the source's list by one that the program has set. */
  markKnown(): void {
    this.isKnown = true;
    this.wake();
  }

  /** Checks the condition of `ready` again. */
  wake(): void {
    this.#waits.wake();
  }

  /**
   * Resolves when the list is known and nothing else is missing.
   *
   * @throws QuorateError with code `not-ready`; ClosedError; the signal's reason
   */
  async ready(options: ReadyOptions = {}, { missing, prepare }: Partial<Readiness> = {}): Promise<void> {
    const { timeoutMs, signal } = checkReadyOptions(options, this.#warner);
    const deadline = this.#clock.now() + timeoutMs;
    const problem = (): string | undefined => (this.isKnown ? missing?.() : this.#whyUnknown());
    const isOver = (): boolean => problem() === undefined || this.#clock.now() >= deadline;
    await this.#waits.until(isOver, () => prepare?.(), signal);
    if (this.isClosed) throw new ClosedError(this.#name);
    const reason = problem();
    if (reason !== undefined)
      throw new QuorateError('not-ready', `${this.#name} is not ready after ${timeoutMs} ms: ${reason}`);
  }

  #whyUnknown(): string {
    return noServersReason(this.error) ?? 'its source has not yielded a complete list; check service discovery';
  }

  /** Stops following, and ends the source unless it has other consumers. */
  close(): void {
    this.#shutdown.abort();
    this.#waits.end();
  }
}
