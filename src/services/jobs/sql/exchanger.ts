import type { Outcome } from '../../../core/errors.ts';
import type { TableAccess } from '../../../engines/sql/table-access.ts';
import { sql, textOrNull } from '../../../engines/sql/template.ts';
import type { Claim, Exchanged, Settlement } from '../engine.ts';
import { BoundedCache } from './bounded-cache.ts';
import { renew, settle, type ChangeResult } from './changes.ts';
import { hasLimits, readSummary, startOnce, msUntilClaimable } from './claim.ts';
import { FLOOR_MS, ClaimHints, probeSnapshot } from './hints.ts';
import { PlanCache } from './plans.ts';
import { claimInPostgres, type ClaimOutcome } from './postgres-claim.ts';
import { settleInPostgres } from './postgres.ts';
import { JOB_COLUMNS } from './rows.ts';
import type { JobSession } from './session.ts';
import { qualify } from './tables.ts';
import { claimedJobOf, advanceSerialsToClock, readServerId } from './tokens.ts';

/** Runs a transaction that may end jobs, and then unblocks their parents. */
export type RunChange = <Answer>(
  signal: AbortSignal | undefined,
  work: (session: JobSession) => Promise<ChangeResult<Answer>>,
  outcomeIfLost?: Outcome,
) => Promise<readonly Answer[]>;

interface ExchangeResult {
  readonly answers: Exchanged['answers'];
  readonly claimOutcome: ClaimOutcome | null;
}

interface QueueCall {
  readonly queue: string;
  readonly signal: AbortSignal | undefined;
}

/**
 * Runs a worker's exchange: stores its job results (settlements), and claims new jobs. It uses a single statement where
 * possible, and otherwise a transaction. `served` is the claim's result, or a string that names the fallback it needs.
 */
export class Exchanger {
  readonly #access: TableAccess<JobSession>;
  readonly #change: RunChange;
  readonly #plans = new PlanCache();
  readonly #hints = new BoundedCache<ClaimHints>();
  /**
   * The primary keys (`seq`) of the jobs that this process has claimed, by `queue/id`. On MySQL they allow a lease
   * renewal without a prior read.
   */
  readonly #claimedPrimaryKeys = new BoundedCache<number>();
  /** The id of the database server on which this process last raised the fencing token sequence to the current time. */
  #serverId: string | undefined;

  constructor(access: TableAccess<JobSession>, change: RunChange) {
    this.#access = access;
    this.#change = change;
  }

  async exchange(call: QueueCall, settlements: readonly Settlement[], claim: Claim | null): Promise<ExchangeResult> {
    try {
      return await this.#exchange(call, settlements, claim);
    } catch (error) {
      this.#serverId = undefined; // the same server may come back with restored data
      throw error;
    }
  }

  async #exchange(call: QueueCall, settlements: readonly Settlement[], claim: Claim | null): Promise<ExchangeResult> {
    const canCombine =
      claim !== null &&
      this.#fitsOneStatement(claim) &&
      !this.#hintsOf(call.queue).hasKeys &&
      settlements.every(({ type }) => type !== 'retry');
    const { settled, served } = canCombine
      ? await this.#claimInOneStatement(call, claim, settlements)
      : { settled: await this.#settleInOneStatement(call, settlements), served: 'settling' };
    const answers = await this.#settleRest(call, settlements, settled);
    if (claim === null) return { answers, claimOutcome: null };
    if (typeof served !== 'string') return { answers, claimOutcome: served };
    if (served === 'transaction') return { answers, claimOutcome: await this.#claimInTransaction(call, claim) };
    return { answers, claimOutcome: await this.#claim(call, claim, settlements.length > 0) };
  }

  #fitsOneStatement({ isRepeat, limits }: Claim): boolean {
    return this.#access.database.dialect === 'postgres' && !isRepeat && !hasLimits(limits);
  }

  #hintsOf(queue: string): ClaimHints {
    return this.#hints.getOrInsertComputed(queue, () => new ClaimHints(this.#access.database.clock));
  }

  /** Applies the settlements that need only one statement, and returns the paths of their jobs. */
  async #settleInOneStatement(
    { queue, signal }: QueueCall,
    settlements: readonly Settlement[],
  ): Promise<readonly string[]> {
    if (settlements.length === 0) return [];
    if (this.#access.database.dialect === 'postgres')
      return this.#access.autocommit(signal, (session) => settleInPostgres(session, queue, settlements, this.#plans));
    const renewals = settlements.flatMap((settlement) => {
      const seq = this.#claimedPrimaryKeys.get(qualify(queue, settlement.id));
      const isRenewal = settlement.type === 'renew' && settlement.isUncounted !== true;
      return isRenewal && seq !== undefined ? { ...settlement, seq } : [];
    });
    if (renewals.length < settlements.length) return [];
    const isRenewed = await this.#access.read(signal, (session) => renew(session, renewals), 'unknown');
    return isRenewed ? renewals.map(({ id }) => qualify(queue, id)) : [];
  }

  async #settleRest({ queue, signal }: QueueCall, settlements: readonly Settlement[], paths: readonly string[]) {
    if (paths.length === settlements.length) return settlements.map(() => true);
    const settled = new Set(paths);
    const rest = settlements.filter(({ id }) => !settled.has(qualify(queue, id)));
    if (rest.length === 0) return settlements.map(() => true);
    const outcomeIfLost = settled.size > 0 ? 'unknown' : 'failed';
    const answers = await this.#change(signal, (session) => settle(session, queue, rest), outcomeIfLost);
    for (const { id, type } of rest) if (type !== 'renew') this.#claimedPrimaryKeys.delete(qualify(queue, id));
    const byId = new Map(rest.map(({ id }, index) => [id, answers[index]!]));
    return settlements.map(({ id }) => byId.get(id) ?? true);
  }

  async #claim(call: QueueCall, claim: Claim, hasSettled: boolean): Promise<ClaimOutcome> {
    const { limits, isRepeat } = claim;
    if (this.#fitsOneStatement(claim)) {
      const { served } = await this.#claimInOneStatement(call, claim, []);
      if (typeof served !== 'string') return served;
    } else if (!isRepeat) {
      // Most claims of an idle worker stop after this read, which takes no lock.
      const outcomeIfLost = hasSettled ? 'unknown' : 'failed';
      const summary = await this.#access.read(
        call.signal,
        (session) => readSummary(session, call.queue, limits),
        outcomeIfLost,
      );
      const waitMs = msUntilClaimable(summary, limits);
      const nextInMs = waitMs === Infinity ? null : waitMs;
      if (waitMs > 0) return { claimed: { jobs: [], nextInMs }, leavesWork: false };
    }
    return this.#claimInTransaction(call, claim);
  }

  /**
   * The PostgreSQL fast path. With a `floor`, the statement skips jobs that became ready before that time, so the
   * worker must poll again soon; see `ClaimHints`.
   */
  async #claimInOneStatement(
    { queue, signal }: QueueCall,
    claim: Claim,
    settlements: readonly Settlement[],
  ): ReturnType<typeof claimInPostgres> {
    const hints = this.#hintsOf(queue);
    const withKeys = hints.hasKeys;
    const serverId = withKeys ? await this.#advanceTokensOnce(signal) : undefined;
    // Errors of the probe are ignored. The database role may not be allowed to inspect other sessions, and any other
    // failure will also fail the claim below.
    const probe = () => this.#access.read(signal, (session) => probeSnapshot(session, queue)).catch(() => undefined);
    const floor = await hints.nextFloor(probe);
    const request = { queue, claim, settlements, withKeys, floor, serverId };
    const { settled, served } = await this.#access.autocommit(signal, (session) =>
      claimInPostgres(session, request, this.#plans),
    );
    if (served === 'keys') hints.hasKeys = true;
    if (floor === undefined || typeof served === 'string') return { settled, served };
    const { jobs, nextInMs } = served.claimed;
    return { settled, served: { ...served, claimed: { jobs, nextInMs: Math.min(nextInMs ?? Infinity, FLOOR_MS) } } };
  }

  /**
   * Raises the fencing token sequence in a separate short transaction, unless this process already has. Returns the
   * server's id.
   */
  async #advanceTokensOnce(signal: AbortSignal | undefined): Promise<string> {
    return (this.#serverId ??= await this.#access.transaction(signal, (session) => this.#advanceTokens(session)));
  }

  /**
   * If the server has changed, raises its fencing token sequence to the current time: a promoted replica or a restored
   * backup could otherwise repeat tokens. Returns the server's id.
   */
  async #advanceTokens(session: JobSession): Promise<string> {
    const serverId = await readServerId(session);
    if (serverId !== this.#serverId) await advanceSerialsToClock(session);
    return serverId;
  }

  async #claimInTransaction({ queue, signal }: QueueCall, claim: Claim): Promise<ClaimOutcome> {
    const access = this.#access;
    await this.#advanceTokensOnce(signal);
    const { serverId, started } = await access.transaction(signal, async (session) => ({
      serverId: await this.#advanceTokens(session),
      started: await startOnce(session, queue, claim),
    }));
    if (this.#serverId !== undefined) this.#serverId = serverId;
    const { entries, expiredSeqs, serials, nextInMs } = started;
    if (entries.length === 0) return { claimed: { jobs: [], nextInMs }, leavesWork: false };
    if (access.database.dialect === 'mysql')
      for (const { path, seq } of entries) this.#claimedPrimaryKeys.set(path, seq);
    // Read the payloads after the commit. Otherwise the server would hold its locks while sending a large response to a
    // frozen process.
    const rows = await access.read(signal, (session) => session.reread(entries, sql`${JOB_COLUMNS}, claim`), 'unknown');
    const jobs = rows
      .filter((row) => textOrNull(row['claim']) === claim.id)
      .map((row) =>
        claimedJobOf(queue, row, serials.get(Number(row['seq'])) ?? 0, expiredSeqs.has(Number(row['seq']))),
      );
    return { claimed: { jobs, nextInMs }, leavesWork: nextInMs === 0 };
  }
}
