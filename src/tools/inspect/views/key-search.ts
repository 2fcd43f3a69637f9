/**
 * Finds the jobs of a key in all queues. Engines index only unstarted jobs by key, so the other jobs need a scan, which
 * is bounded. The result says what the scans left out.
 */
import { countInBatches } from '../../../services/engine-client/operate.ts';
import { MAX_BATCH, type JobPage, type JobState, type StoredJob } from '../../../services/jobs/engine.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import { browseJobs } from '../../../services/jobs/operate.ts';
import { MAX_MATCHES, PAGE_SIZE, type ViewRequest } from './view.ts';

/** The most jobs that are scanned in one state of a queue. Done jobs are the most numerous, and need no repair. */
const MAX_PER_STATE = { dead: 5000, running: 5000, delayed: 5000, waiting: 5000, done: 1000 };

/** No scan continues once a search has read this many jobs. */
const MAX_SCANNED = 20_000;

/** The unstarted jobs of a key; `undefined` if the engine has no index, and `unread` if there was no time. */
type KeyIndex = (JobPage<StoredJob> & { readonly started: number }) | undefined | 'unread';

/** One search for a key. */
export class KeySearch {
  readonly found: StoredJob[] = [];
  readonly unsearched: string[] = [];
  readonly #jobs: Jobs;
  readonly #key: string;
  readonly #request: ViewRequest;
  #scanned = 0;

  constructor(jobs: Jobs, key: string, request: ViewRequest) {
    this.#jobs = jobs;
    this.#key = key;
    this.#request = request;
  }

  /**
   * Searches the states that may need a repair first. The index is read before all scans, so that its count reveals a
   * job that moves into a state which was already scanned.
   */
  async run(queues: readonly string[]): Promise<void> {
    const { signal } = this.#request;
    const indexed = await countInBatches(
      queues,
      signal,
      async (queue) => [queue, await this.#readIndex(queue)] as const,
    );
    await countInBatches(queues, signal, (queue) => this.#scan(queue, 'dead'));
    await countInBatches(indexed, signal, ([queue, unstarted]) => this.#searchUnfinished(queue, unstarted));
    await countInBatches(queues, signal, (queue) => this.#scan(queue, 'done'));
  }

  get #isExhausted(): boolean {
    return this.#scanned >= MAX_SCANNED || this.found.length >= MAX_MATCHES || this.#request.isLate();
  }

  async #readIndex(queue: string): Promise<KeyIndex> {
    const { signal, isLate } = this.#request;
    const range = { key: this.#key, after: null, limit: PAGE_SIZE };
    return isLate() ? 'unread' : this.#jobs.engine.listKey?.(queue, range, { signal });
  }

  async #searchUnfinished(queue: string, unstarted: KeyIndex): Promise<void> {
    if (unstarted === 'unread' || this.found.length >= MAX_MATCHES)
      return void this.unsearched.push(`the unfinished jobs of ${queue}`);
    const ids = new Set(unstarted?.jobs.map(({ id }) => id));
    // A started job runs, waits for a retry, or is due for one. The index counts them, so the scans can stop early.
    const total = ids.size + (unstarted?.started ?? Infinity);
    const waiting = unstarted ? (['delayed', 'waiting'] as const) : (['waiting'] as const);
    const isStarted = (job: StoredJob): boolean => !ids.has(job.id) && (!unstarted?.next || job.token > 0);
    const gaps: string[] = [];
    // A retry may start while the waiting jobs are scanned.
    for (const state of ['running', ...waiting, 'running'] as const) {
      const accept = (job: StoredJob): boolean => isStarted(job) && Boolean(ids.add(job.id));
      await this.#scan(queue, state, { accept, isDone: () => ids.size >= total, gaps });
    }
    if (unstarted && gaps.length === 0) gaps.push(`the key's jobs in ${queue} that changed state meanwhile`);
    if (ids.size < total) this.unsearched.push(...new Set(gaps));
    this.found.push(...(unstarted?.jobs ?? []));
    if (unstarted?.next)
      this.unsearched.push(`the key's waiting jobs in ${queue} after the first ${unstarted.jobs.length}`);
  }

  async #scan(queue: string, state: JobState | 'delayed', rules: ScanRules = {}): Promise<void> {
    const { accept = () => true, isDone = () => false, gaps = this.unsearched } = rules;
    const { signal } = this.#request;
    let [read, matched] = [0, 0];
    const leaveOut = (count: number): void => {
      const order = state === 'done' || state === 'dead' ? 'newest' : 'first';
      gaps.push(`the ${state} jobs of ${queue}${count > 0 ? ` after the ${order} ${count.toLocaleString('en')}` : ''}`);
    };
    for (let after: string | null = null; !isDone();) {
      if (read >= MAX_PER_STATE[state] || this.#isExhausted) return leaveOut(read);
      const page = await browseJobs(this.#jobs.engine, queue, { state, after, limit: MAX_BATCH }, { signal });
      this.#scanned += page.jobs.length;
      for (const job of page.jobs) {
        if (job.key === this.#key && matched === PAGE_SIZE) return leaveOut(read);
        read++;
        if (job.key !== this.#key || !accept(job)) continue;
        matched++;
        this.found.push(job);
      }
      if (page.next === null) return;
      after = page.next;
    }
  }
}

interface ScanRules {
  /** Whether a job of the key is a new match. */
  readonly accept?: (job: StoredJob) => boolean;
  readonly isDone?: () => boolean;
  /** Receives a description of the jobs that the scan left out. */
  readonly gaps?: string[];
}
