import type { Outcome } from '../../../base/core/errors.js';
import type { Access } from '../../../io/sql/access.js';
import { sql, textOrNull } from '../../../io/sql/template.js';
import type { Claim, Exchanged, Settlement } from '../engine.js';
import { renew, settle, type Changed } from './changes.js';
import { hasLimits, look, startOnce, waitOf } from './claim.js';
import { FLOOR_MS, Hints, survey } from './hints.js';
import { Plans } from './plans.js';
import { claimInPostgres, type Served } from './postgres-claim.js';
import { settleInPostgres } from './postgres.js';
import { Recent } from './recent.js';
import { JOB } from './rows.js';
import type { Session } from './session.js';
import { within } from './tables.js';
import { claimedJobOf, skipToClock } from './tokens.js';

/** Runs a transaction that may end jobs, and then unblocks their parents. */
export type Change = <Answer>(
  signal: AbortSignal | undefined,
  work: (session: Session) => Promise<Changed<Answer>>,
  ifLost?: Outcome,
) => Promise<readonly Answer[]>;

interface Call {
  readonly queue: string;
  readonly signal: AbortSignal | undefined;
}

/** Serves the settlements and claims of workers: by one statement where it can, and otherwise by a transaction. */
export class Exchanger {
  readonly #access: Access<Session>;
  readonly #change: Change;
  readonly #plans = new Plans();
  readonly #hints = new Recent<Hints>();
  /** The `seq` of the jobs that were claimed here, by their paths. Only for MySQL. */
  readonly #seqs = new Recent<number>();
  #hasSkipped = false;

  constructor(access: Access<Session>, change: Change) {
    this.#access = access;
    this.#change = change;
  }

  async exchange(
    call: Call,
    settlements: readonly Settlement[],
    claim: Claim | null,
  ): Promise<{ readonly answers: Exchanged['answers']; readonly served: Served | null }> {
    const isJoint =
      claim !== null &&
      this.#isPlain(claim) &&
      !this.#hintsOf(call.queue).hasKeys &&
      settlements.every(({ type }) => type !== 'retry');
    const { settled, served } = isJoint
      ? await this.#claimAtOnce(call, claim, settlements)
      : { settled: await this.#settleAtOnce(call, settlements), served: 'settling' };
    const answers = await this.#settleRest(call, settlements, new Set(settled));
    if (claim === null) return { answers, served: null };
    if (typeof served !== 'string') return { answers, served };
    if (served === 'transaction') return { answers, served: await this.#claimInTransaction(call, claim) };
    return { answers, served: await this.#claim(call, claim, settlements.length > 0) };
  }

  #isPlain({ isRepeat, limits }: Claim): boolean {
    return this.#access.database.dialect === 'postgres' && !isRepeat && !hasLimits(limits);
  }

  #hintsOf(queue: string): Hints {
    if (!this.#hints.has(queue)) this.#hints.set(queue, new Hints(this.#access.database.clock));
    return this.#hints.get(queue)!;
  }

  /** Applies the settlements that need only one statement, and returns the paths of their jobs. */
  async #settleAtOnce({ queue, signal }: Call, settlements: readonly Settlement[]): Promise<readonly string[]> {
    if (settlements.length === 0) return [];
    if (this.#access.database.dialect === 'postgres')
      return this.#access.alone(signal, (session) => settleInPostgres(session, queue, settlements, this.#plans));
    const renewals = settlements.flatMap((settlement) => {
      const seq = this.#seqs.get(within(queue, settlement.id));
      const isRenewal = settlement.type === 'renew' && settlement.isUncounted !== true;
      return isRenewal && seq !== undefined ? { ...settlement, seq } : [];
    });
    if (renewals.length < settlements.length) return [];
    const isRenewed = await this.#access.read(signal, (session) => renew(session, renewals), 'unknown');
    return isRenewed ? renewals.map(({ id }) => within(queue, id)) : [];
  }

  async #settleRest({ queue, signal }: Call, settlements: readonly Settlement[], settled: ReadonlySet<string>) {
    const rest = settlements.filter(({ id }) => !settled.has(within(queue, id)));
    if (rest.length === 0) return settlements.map(() => true);
    const ifLost = settled.size > 0 ? 'unknown' : 'failed';
    const answers = await this.#change(signal, (session) => settle(session, queue, rest), ifLost);
    for (const { id, type } of rest) if (type !== 'renew') this.#seqs.delete(within(queue, id));
    const byId = new Map(rest.map(({ id }, at) => [id, answers[at]!]));
    return settlements.map(({ id }) => byId.get(id) ?? true);
  }

  async #claim(call: Call, claim: Claim, hasSettled: boolean): Promise<Served> {
    const { limits, isRepeat } = claim;
    if (this.#isPlain(claim)) {
      const { served } = await this.#claimAtOnce(call, claim, []);
      if (typeof served !== 'string') return served;
    } else if (!isRepeat) {
      // Most claims of an idle worker stop after this read, which takes no lock.
      const ifLost = hasSettled ? 'unknown' : 'failed';
      const outlook = await this.#access.read(call.signal, (session) => look(session, call.queue, limits), ifLost);
      const waitMs = waitOf(outlook, limits);
      const nextInMs = waitMs === Infinity ? null : waitMs;
      if (waitMs > 0) return { claimed: { jobs: [], nextInMs }, leavesWork: false };
    }
    return this.#claimInTransaction(call, claim);
  }

  async #claimAtOnce(
    { queue, signal }: Call,
    claim: Claim,
    settlements: readonly Settlement[],
  ): ReturnType<typeof claimInPostgres> {
    const hints = this.#hintsOf(queue);
    const withKeys = hints.hasKeys;
    if (withKeys) await this.#skipLostTokens(signal);
    // The role may lack permission to see other sessions. The claim itself reports any other failure.
    const takeSurvey = () => this.#access.read(signal, (session) => survey(session, queue)).catch(() => undefined);
    const floor = await hints.nextFloor(takeSurvey);
    const request = { queue, claim, settlements, withKeys, floor };
    const { settled, served } = await this.#access.alone(signal, (session) =>
      claimInPostgres(session, request, this.#plans),
    );
    if (served === 'keys') hints.hasKeys = true;
    if (floor === undefined || typeof served === 'string') return { settled, served };
    const { jobs, nextInMs } = served.claimed;
    return { settled, served: { ...served, claimed: { jobs, nextInMs: Math.min(nextInMs ?? Infinity, FLOOR_MS) } } };
  }

  /** Advances the token sequence once per process, because the database may have been restored from a backup. */
  async #skipLostTokens(signal: AbortSignal | undefined): Promise<void> {
    if (this.#hasSkipped) return;
    await this.#access.transaction(signal, skipToClock);
    this.#hasSkipped = true;
  }

  async #claimInTransaction({ queue, signal }: Call, claim: Claim): Promise<Served> {
    const access = this.#access;
    await this.#skipLostTokens(signal);
    const started = await access.transaction(signal, (session) => startOnce(session, queue, claim));
    const { entries, lost, drawn, nextInMs } = started;
    if (entries.length === 0) return { claimed: { jobs: [], nextInMs }, leavesWork: false };
    if (access.database.dialect === 'mysql') for (const { path, seq } of entries) this.#seqs.set(path, seq);
    // Read the payloads after the commit. Otherwise the server would hold its locks while sending a large response to a
    // frozen process.
    const rows = await access.read(signal, (session) => session.reread(entries, sql`${JOB}, claim`), 'unknown');
    const jobs = rows
      .filter((row) => textOrNull(row['claim']) === claim.id)
      .map((row) => claimedJobOf(queue, row, drawn.get(Number(row['seq'])) ?? 0, lost.has(Number(row['seq']))));
    return { claimed: { jobs, nextInMs }, leavesWork: nextInMs === 0 };
  }
}
