import { meaningOf } from '../../base/core/error-meaning.js';
import { isQuorateError, MalformedError, QuorateError } from '../../base/core/errors.js';
import { reporter, type Report } from '../../base/core/report.js';
import { withLimit } from '../../base/waiting/index.js';
import type { FailoverCommand, FailoverOutput } from './messages.js';
import { requireSafe, type Settings } from './node-options.js';
import { clusterOf } from './owner.js';
import { formatRecord, parseRecord, type EpochRecord } from './record.js';
import type { PrimaryBackupState } from './state.js';

type Request = FailoverOutput & { readonly type: 'readRecord' | 'writeRecord' };

/** Reads and writes the record for a machine, within a time limit. Reports the first failure of each outage. */
export class RecordAccess {
  /** Why the last request failed; `null` if the store answered it. */
  failure: Error | null = null;
  readonly #settings: Settings<unknown>;
  readonly #state: PrimaryBackupState;
  readonly #report: Report;
  readonly #closed = new AbortController();

  constructor(settings: Settings<unknown>, state: PrimaryBackupState) {
    this.#state = state;
    this.#settings = settings;
    this.#report = reporter(settings, `the primary-backup record ${settings.key} cannot be used`);
  }

  /** Resolves with the answer for the machine. Never rejects. */
  async run(request: Request): Promise<FailoverCommand> {
    const { clock, store, storeTimeoutMs: timeoutMs } = this.#settings;
    const limit = {
      clock,
      timeoutMs,
      signal: this.#closed.signal,
      what: `the store ${store.engine}`,
      letsProcessEnd: true,
    };
    const { id } = request;
    try {
      const { record, revision } = await withLimit(limit, (signal) => this.#send(request, signal));
      this.failure = null;
      return { type: 'record', id, record, revision: String(revision) };
    } catch (error) {
      if (isQuorateError(error, 'conflict')) return { type: 'recordFailed', id, outcome: 'conflict' };
      if (this.failure === null && !this.#closed.signal.aborted) this.#report(error);
      this.failure = error instanceof Error ? error : new Error(String(error));
      return { type: 'recordFailed', id, outcome: meaningOf(error).outcome };
    }
  }

  async #send(request: Request, signal: AbortSignal): Promise<{ record: EpochRecord | null; revision: bigint }> {
    const { store, key } = this.#settings;
    requireSafe(store); // some engines learn only from their server what they can promise
    if (request.type === 'writeRecord') {
      const { record, ifRevision } = request;
      return {
        record,
        revision: await store.put(key, formatRecord(record), { ifRevision: BigInt(ifRevision), signal }),
      };
    }
    const entry = await store.get(key, { signal });
    if (entry === null) return { record: null, revision: 0n };
    const record = parseRecord(entry.text);
    if (record !== undefined) return { record: this.#requireOwn(record), revision: entry.revision };
    throw new MalformedError(`the value of ${key} is not a primary-backup record that this version can read`);
  }

  #requireOwn(record: EpochRecord): EpochRecord {
    const own = clusterOf(this.#state);
    if (own === undefined || record.cluster === undefined || record.cluster === own) return record;
    const { key, tuning } = this.#settings;
    const found = `the record ${key} belongs to the cluster ${record.cluster}, and ${tuning.id} to the cluster ${own}`;
    throw new QuorateError('wrong-cluster', `${found}; check the key and the directory of ${tuning.id}`);
  }

  /** Gives up what is under way. */
  close(): void {
    this.#closed.abort();
  }
}
