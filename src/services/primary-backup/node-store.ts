/**
 * Connects the I/O-free protocol machine to the coordination store, where the cluster's record names the current epoch,
 * primary and in-sync members.
 */
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError, MalformedError, QuorateError } from '../../core/errors.ts';
import { isError } from '../../core/reason.ts';
import type { Report } from '../../core/report.ts';
import { sleepInBackground, withTimeout, Lifetime } from '../../core/waiting/index.ts';
import { CloneCheck } from './clone-check.ts';
import { clusterIdOf } from './cluster-id.ts';
import type { FailoverCommand, FailoverOutput } from './messages.ts';
import { requireSafeStore, type Settings } from './node-options.ts';
import { formatRecord, parseRecord, type EpochRecord } from './record.ts';
import type { PrimaryBackupState } from './state.ts';

type RecordRequest = FailoverOutput & { readonly type: 'readRecord' | 'writeRecord' };

interface StoredRecord {
  readonly record: EpochRecord | null;
  readonly revision: bigint;
}

/** Reads and writes the record for a machine, with a timeout. Reports the first failure of each outage. */
export class RecordAccess {
  /**
   * The error of the last store request, or the error that blocks this member as a clone of a running cluster;
   * otherwise `null`.
   */
  failure: Error | null = null;
  readonly #settings: Settings<unknown>;
  readonly #state: PrimaryBackupState;
  readonly #report: Report;
  readonly #cloneCheck: CloneCheck;
  readonly #lifetime = new Lifetime('the node');

  constructor(settings: Settings<unknown>, state: PrimaryBackupState) {
    this.#state = state;
    this.#settings = settings;
    this.#report = settings.reporter.failures(`the primary-backup record ${settings.key} cannot be used`);
    this.#cloneCheck = new CloneCheck(settings, state, {
      read: () => this.#read(),
      write: (record, ifRevision) =>
        this.#call((signal) => settings.store.put(settings.key, formatRecord(record), { ifRevision, signal })),
      pause: (ms) => sleepInBackground(settings.clock, ms, this.#lifetime.signal),
    });
  }

  /**
   * Performs a read or write of the record, and resolves with the command that reports the outcome to the machine.
   * Never rejects.
   */
  async run(request: RecordRequest): Promise<FailoverCommand> {
    const { id } = request;
    this.#cloneCheck.disableIfJoined();
    try {
      const { record, revision } = await (request.type === 'readRecord' ? this.#read() : this.#write(request));
      this.failure = this.#cloneCheck.refusal;
      return { type: 'record', id, record, revision: String(revision) };
    } catch (error) {
      if (isQuorateError(error, 'conflict')) return { type: 'recordFailed', id, outcome: 'conflict' };
      if (this.failure === null && !this.#lifetime.isClosed) this.#report(error);
      this.failure = isError(error) ? error : new Error(String(error));
      return { type: 'recordFailed', id, outcome: meaningOf(error).outcome };
    }
  }

  #call<Result>(send: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { clock, store, storeTimeoutMs: timeoutMs } = this.#settings;
    requireSafeStore(store); // some engines learn their capabilities only from the server
    const what = `the store ${store.engine}`;
    return withTimeout({ clock, timeoutMs, signal: this.#lifetime.signal, what, letsProcessExit: true }, send);
  }

  async #write({ record, ifRevision }: RecordRequest & { readonly type: 'writeRecord' }): Promise<StoredRecord> {
    return { record, revision: await this.#cloneCheck.write(record, BigInt(ifRevision)) };
  }

  async #read(): Promise<StoredRecord> {
    const { store, key } = this.#settings;
    const entry = await this.#call((signal) => store.get(key, { signal }));
    if (entry === null) return { record: null, revision: 0n };
    const record = parseRecord(entry.text);
    if (record !== undefined) return { record: this.#requireOwnCluster(record), revision: entry.revision };
    throw new MalformedError(`the value of ${key} is not a primary-backup record that this version can read`);
  }

  #requireOwnCluster(record: EpochRecord): EpochRecord {
    const clusterId = clusterIdOf(this.#state);
    if (clusterId === undefined || record.cluster === undefined || record.cluster === clusterId) return record;
    const { key, tuning } = this.#settings;
    const detail = `the record ${key} belongs to the cluster ${record.cluster}, and ${tuning.id} to the cluster ${clusterId}`;
    throw new QuorateError('wrong-cluster', `${detail}; check the key and the directory of ${tuning.id}`);
  }

  /** Aborts the requests in flight. */
  close(): void {
    void this.#lifetime.close();
  }
}
