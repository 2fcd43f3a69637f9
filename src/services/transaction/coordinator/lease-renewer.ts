import { QuorateError } from '../../../core/errors.ts';
import { waitAtMost, onLeaseSkip } from '../../../core/waiting/index.ts';
import type { TransactionHistory } from '../store/store.ts';
import type { CoordinatorSettings } from './options.ts';
import type { SagaRun } from './run.ts';

/** How many transactions one call to the store renews, or checks for events. */
const [RENEW_BATCH_SIZE, CHECK_BATCH_SIZE] = [200, 1000];

type Runs = ReadonlyMap<string, { readonly run: SagaRun }>;

/** Renews the leases of the transactions that a coordinator runs, and polls for their events. */
export class SagaLeaseRenewer {
  readonly #settings: CoordinatorSettings;
  readonly #owner: string;
  readonly #runs: Runs;
  #renewedAt = 0;
  #checkedAt = -Infinity;

  constructor(settings: CoordinatorSettings, owner: string, runs: Runs) {
    this.#settings = settings;
    this.#owner = owner;
    this.#runs = runs;
    onLeaseSkip(settings.clock, () => (this.#renewedAt = -Infinity));
  }

  /**
   * Runs one poll of the store. Leases are renewed before it and during it, since a busy store may take longer than a
   * lease.
   *
   * @param onError - gets the errors of renewals during the poll
   */
  async runPoll(poll: () => Promise<void>, onError: (error: unknown) => void): Promise<void> {
    const { clock, pollMs, abandoned } = this.#settings;
    await this.#renewIfDue();
    const ended = poll()
      .finally(() => this.#checkEventsIfDue())
      .then(() => true);
    while (!(await waitAtMost({ clock, timeoutMs: pollMs, letsProcessExit: true }, ended)) && !abandoned?.aborted)
      await this.#renewIfDue().catch(onError);
  }

  async #renewIfDue(): Promise<void> {
    const { store, clock, leaseMs } = this.#settings;
    const now = clock.now();
    if (now - this.#renewedAt < leaseMs / 4) return;
    for (const { run } of this.#runs.values()) run.createEarly();
    const ids = [...this.#runs.keys()];
    while (ids.length > 0) await store.renew(this.#owner, ids.splice(0, RENEW_BATCH_SIZE), leaseMs);
    this.#renewedAt = now;
  }

  /** Notifies each running saga for which one of the event records that it awaits (`wakeOn`) has been stored. */
  async #checkEventsIfDue(): Promise<void> {
    const { store, clock, pollMs } = this.#settings;
    // Throttled, because polls run back to back during a backlog.
    if (clock.now() - this.#checkedAt < pollMs / 2) return;
    this.#checkedAt = clock.now();
    const waits = [...this.#runs].flatMap(
      ([
        id,
        {
          run: { wakeOn },
        },
      ]) => (wakeOn.length > 0 ? { id, wakeOn } : []),
    );
    while (waits.length > 0)
      for (const id of await store.woken(waits.splice(0, CHECK_BATCH_SIZE))) this.#runs.get(id)?.run.notify();
  }
}

/** Reports that the lease was lost and the transaction claimed again, unless an operator aborted it. */
export async function reportLostLease(settings: CoordinatorSettings, { id, token }: TransactionHistory): Promise<void> {
  const { store, leaseMs, report } = settings;
  const record = await store.get(id).catch(() => null); // the poll loop reports store outages
  if (record === null || record.token === token || record.output?.includes('"aborted-by-operator"') === true) return;
  const remedy = `raise leaseMs (${leaseMs}) if this process or the store can stall for so long`;
  const message = `the lease of transaction ${id} was not renewed in time, so its unfinished steps run again; ${remedy}`;
  report.lost(id, message, new QuorateError('interrupted', message, { outcome: 'unknown' }));
}
