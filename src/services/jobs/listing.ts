/** Paginates the jobs of a queue by state, optionally filtered by key. */
import { MAX_BATCH, type JobPage, type JobState, type StoredJob } from './engine.ts';
import type { JobsLink } from './link.ts';

interface Listing {
  readonly link: JobsLink;
  readonly queue: string;
  readonly state: JobState;
  readonly signal: AbortSignal | undefined;
}

/** The prefix of a {@link readKeyPage} cursor that continues in the key index. */
const BY_INDEX = 'i';
/** The prefix of a {@link readKeyPage} cursor that continues a scan of all jobs. */
const BY_SCAN = 's';

export function readPage(listing: Listing, after: string | null, limit: number): Promise<JobPage<StoredJob>> {
  const { link, queue, state } = listing;
  return link.call(listing.signal, (signal) => link.engine.list(queue, { state, after, limit }, { signal }));
}

/** The ids of all jobs in a state. */
export async function allIds(listing: Listing): Promise<string[]> {
  return [...(await mapById(listing, () => null)).keys()];
}

/** Computes a value for each job in a state, without keeping the jobs in memory. */
export async function mapById<Value>(
  listing: Listing,
  valueOf: (job: StoredJob) => Value,
): Promise<Map<string, Value>> {
  const values = new Map<string, Value>();
  let after: string | null = null;
  do {
    const page = await readPage(listing, after, MAX_BATCH);
    for (const job of page.jobs) values.set(job.id, valueOf(job));
    after = page.next;
  } while (after !== null);
  return values;
}

/** A page of one key's jobs. Engines index only the unstarted jobs by key, so any others need a scan. */
export async function readKeyPage(
  listing: Listing,
  key: string,
  cursor: string | null,
  limit: number,
): Promise<JobPage<StoredJob>> {
  const { link, queue, state } = listing;
  const after = cursor?.slice(1) ?? null;
  if (state === 'waiting' && cursor?.[0] !== BY_SCAN) {
    const page = await link.call(listing.signal, async (signal) =>
      link.engine.listKey?.(queue, { key, after, limit }, { signal }),
    );
    if (page && (cursor !== null || (await areAllRunning(listing, key, page.started))))
      return withCursorPrefix(BY_INDEX, page);
  }
  return withCursorPrefix(BY_SCAN, await scan(listing, key, after, limit));
}

/**
 * Whether all of a key's `started` jobs are running. If so, none is waiting for a retry, and the key index covers all
 * of the key's waiting jobs.
 */
async function areAllRunning(listing: Listing, key: string, started: number): Promise<boolean> {
  return started === 0 || (await scan({ ...listing, state: 'running' }, key, null, started)).jobs.length === started;
}

function withCursorPrefix(tag: string, { jobs, next }: JobPage<StoredJob>): JobPage<StoredJob> {
  return { jobs, next: next === null ? null : tag + next };
}

async function scan(listing: Listing, key: string, after: string | null, limit: number): Promise<JobPage<StoredJob>> {
  const jobs: StoredJob[] = [];
  let next = after;
  let size = MAX_BATCH;
  for (;;) {
    const page = await readPage(listing, next, size);
    const found = page.jobs.filter((job) => job.key === key);
    const surplus = found[limit - jobs.length];
    if (surplus !== undefined) {
      size = page.jobs.indexOf(surplus); // reread a shorter page, to get a cursor that stops before the surplus job
      continue;
    }
    jobs.push(...found);
    next = page.next;
    // The engine truncated the page by size, so end this page too.
    const wasTruncated = page.jobs.length < size && jobs.length > 0;
    if (next === null || jobs.length === limit || wasTruncated) return { jobs, next };
  }
}
