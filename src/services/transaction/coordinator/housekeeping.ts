import { parseStoredName } from '../records.ts';
import { needsAttentionError } from './errors.ts';
import type { CoordinatorSettings } from './options.ts';
import type { Registrations } from './workers.ts';

const HOUSEKEEPING_INTERVAL_MS = 60_000;

/** How many old transactions are deleted at once. */
const CLEAN_BATCH_SIZE = 1000;

/**
 * Deletes old transactions. Also reports transactions that are overdue, either because no process runs their saga or
 * because this coordinator is at `maxRunning`.
 */
export class Housekeeping {
  /** The names of overdue sagas for which this process has no definition. */
  missingSagas: readonly string[] = [];
  readonly #settings: CoordinatorSettings;
  readonly #sagas: Registrations;
  readonly #openedAt: number;
  #ranAt = -Infinity;
  /** Set while consecutive polls find the coordinator at `maxRunning`. */
  #atCapacity: { readonly since: number; isReported: boolean } | undefined;

  constructor(settings: CoordinatorSettings, sagas: Registrations) {
    this.#settings = settings;
    this.#sagas = sagas;
    this.#openedAt = settings.clock.now();
  }

  async runIfDue(now: number, isFull = false): Promise<void> {
    this.#atCapacity = isFull ? (this.#atCapacity ?? { since: now, isReported: false }) : undefined;
    if (now - this.#ranAt < HOUSEKEEPING_INTERVAL_MS) return;
    const { store, keepMs, leaseMs, report } = this.#settings;
    this.#ranAt = now;
    // Only workers delete old transactions, because a process that only starts sagas may be configured with a different
    // `keepMs`.
    const shouldClean = this.#sagas.byName.size > 0;
    if (shouldClean && (await store.clean(keepMs, CLEAN_BATCH_SIZE)) === CLEAN_BATCH_SIZE) {
      this.#ranAt = -Infinity; // there are more: the next poll continues
      return;
    }
    // Just after startup, the program may not have registered all its sagas with `work` yet.
    if (now - this.#openedAt < HOUSEKEEPING_INTERVAL_MS) return;
    const overdue = await store.overdueNames(leaseMs);
    this.#reportIfFull(now, overdue);
    const missing = overdue.filter((name) => !this.#sagas.byName.has(name));
    const added = missing.filter((name) => !this.missingSagas.includes(name));
    this.missingSagas = missing;
    for (const name of added) {
      const message = this.#describeMissing(name);
      report.missing(null, message, needsAttentionError(message));
    }
  }

  #reportIfFull(now: number, overdue: readonly string[]): void {
    const full = this.#atCapacity;
    if (full === undefined || full.isReported || now - full.since < HOUSEKEEPING_INTERVAL_MS) return;
    const names = overdue.filter((name) => this.#sagas.byName.has(name));
    if (names.length === 0) return;
    full.isReported = true;
    const { maxRunning, report } = this.#settings;
    const problem = `transactions "${names.join('", "')}" are overdue, and this coordinator has been at maxRunning (${maxRunning}) for ${Math.round((now - full.since) / 1000)} s`;
    const message = `${problem}; raise maxRunning or add workers. If a step awaits another saga, use step.child instead`;
    report.full(null, message, needsAttentionError(message));
  }

  #describeMissing(storedSagaName: string): string {
    const { name, version } = parseStoredName(storedSagaName);
    const localOptions = this.#sagas.byName.get(name)?.definition.options;
    const problem = `transactions "${storedSagaName}" wait, and no process runs them`;
    if (localOptions === undefined) return `${problem}; start a coordinator, and pass that saga to its work()`;
    const cause = `they need version ${version} of the saga ${name}, and this process has version ${localOptions.version ?? 1}`;
    return `${problem}: ${cause}, as after a rollback; run a worker with version ${version} or higher until they have ended`;
  }
}
