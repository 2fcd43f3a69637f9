/**
 * Finds the jobs whose id or key contains a string, in all queues. Engines index only whole ids, and the whole keys of
 * unstarted jobs. The other matches need scans, which are bounded. The result says what the scans left out.
 */
import { countInBatches } from '../../../services/engine-client/operate.ts';
import { MAX_BATCH, type JobPage, type JobState, type StoredJob } from '../../../services/jobs/engine.ts';
import type { Jobs } from '../../../services/jobs/jobs.ts';
import { browseJobs } from '../../../services/jobs/operate.ts';
import { createMatcher, MAX_MATCHES, PAGE_SIZE, type ViewRequest } from './view.ts';

/** The most jobs that are scanned in one state of a queue. Done jobs are the most numerous, and need no repair. */
const MAX_PER_STATE = { dead: 5000, running: 5000, delayed: 5000, waiting: 5000, done: 1000 };

/** No scan continues once a search has read this many jobs. */
const MAX_SCANNED = 20_000;

/** The states that may need a repair come first. A waiting job may start during the search, so `running` repeats. */
const SCAN_ORDER = ['dead', 'running', 'delayed', 'waiting', 'running', 'done'] as const;

/** The unstarted jobs of a key, and the number of its started ones. */
type KeyIndex = JobPage<StoredJob> & { readonly started: number };

/** One search for a string. */
export class JobSearch {
  /** The matches by queue and id, each as it was last read. */
  readonly found = new Map<string, Map<string, StoredJob>>();
  readonly unsearched = new Set<string>();
  readonly #jobs: Jobs;
  readonly #wanted: string;
  readonly #matches: (text: string | null) => boolean;
  readonly #request: ViewRequest;
  /** The indexes of the wanted key, by queue. A custom engine may have none. */
  readonly #indexes = new Map<string, KeyIndex>();
  /** The queues in which a scan has left jobs out. */
  readonly #partialQueues = new Set<string>();
  #scanned = 0;
  #matched = 0;

  constructor(jobs: Jobs, wanted: string, request: ViewRequest) {
    this.#jobs = jobs;
    this.#wanted = wanted;
    this.#matches = createMatcher(wanted);
    this.#request = request;
  }

  /** The indexes are read before all scans, so that their counts reveal a job that moves into a state already scanned. */
  async run(queues: readonly string[]): Promise<void> {
    const { signal } = this.#request;
    await countInBatches(queues, signal, (queue) => this.#readIndexes(queue));
    for (const state of SCAN_ORDER) await countInBatches(queues, signal, (queue) => this.#scan(queue, state));
    for (const [queue, index] of this.#indexes) {
      const ofKey = [...(this.found.get(queue)?.values() ?? [])].filter(({ key }) => key === this.#wanted);
      const unfinished = ofKey.filter(({ state }) => state !== 'dead' && state !== 'done');
      if (index.next !== null)
        this.unsearched.add(`the key's waiting jobs in ${queue} after the first ${index.jobs.length}`);
      if (unfinished.length < index.jobs.length + index.started && !this.#partialQueues.has(queue))
        this.unsearched.add(`the key's jobs in ${queue} that changed state meanwhile`);
    }
  }

  get #isExhausted(): boolean {
    return this.#scanned >= MAX_SCANNED || this.#matched >= MAX_MATCHES || this.#request.isLate();
  }

  #has({ queue, id }: StoredJob): boolean {
    return this.found.get(queue)?.has(id) === true;
  }

  #add(job: StoredJob): void {
    if (!this.#has(job)) this.#matched++;
    this.found.getOrInsertComputed(job.queue, () => new Map()).set(job.id, job);
  }

  async #readIndexes(queue: string): Promise<void> {
    const [{ engine }, { signal }] = [this.#jobs, this.#request];
    const job = await engine.get(queue, this.#wanted, { signal });
    if (job !== null) this.#add(job);
    if (this.#isExhausted) return;
    const index = await engine.listKey?.(queue, { key: this.#wanted, after: null, limit: PAGE_SIZE }, { signal });
    if (index === undefined) return;
    this.#indexes.set(queue, index);
    for (const unstarted of index.jobs) this.#add(unstarted);
  }

  /** Whether a scan takes the job. It leaves a key's unstarted jobs to the index, so that they do not crowd out a retry. */
  #isWanted({ queue, id, key, state, token }: StoredJob): boolean {
    const isIndexed = key === this.#wanted && state === 'waiting' && token === 0 && this.#indexes.get(queue)?.next;
    return !isIndexed && (this.#matches(id) || this.#matches(key));
  }

  async #scan(queue: string, state: JobState | 'delayed'): Promise<void> {
    const { signal } = this.#request;
    let [read, matched] = [0, 0];
    const leaveOut = (): void => {
      const order = state === 'done' || state === 'dead' ? 'newest' : 'first';
      const rest = read > 0 ? ` after the ${order} ${read.toLocaleString('en')}` : '';
      this.unsearched.add(`the ${state} jobs of ${queue}${rest}`);
      if (state !== 'done') this.#partialQueues.add(queue);
    };
    let after: string | null = null;
    do {
      if (read >= MAX_PER_STATE[state] || this.#isExhausted) return leaveOut();
      const page = await browseJobs(this.#jobs.engine, queue, { state, after, limit: MAX_BATCH }, { signal });
      this.#scanned += page.jobs.length;
      for (const job of page.jobs) {
        if (this.#isWanted(job)) {
          if (!this.#has(job) && matched++ === PAGE_SIZE) return leaveOut();
          this.#add(job);
        }
        read++;
      }
      after = page.next;
    } while (after !== null);
  }
}
