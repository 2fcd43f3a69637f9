import type { AddResults } from './delivery.ts';
import type { JobDraft } from './draft.ts';
import type { NewJob } from './engine.ts';

/** The result of `add` for one job. */
export interface AddedJob {
  readonly id: string;
  /**
   * `false` if the queue already had a job with the given id; that job is unchanged. Also `false` if this call added
   * the job but had to retry because the response was lost. With `ifWaiting`: `false` if a waiting job was replaced or
   * kept, and `id` is then the id of that job.
   */
  readonly isNew: boolean;
  /** For a new parent: its descendants, each before its own children. The property is not enumerable. */
  readonly children?: readonly { readonly queue: string; readonly id: string }[];
}

export function toAddedJob(draft: JobDraft, answer: AddResults[number]): AddedJob {
  const { job, hasOwnId } = draft;
  if (typeof answer === 'string') return { id: answer, isNew: answer === job.id };
  const added = { id: job.id, isNew: answer || !hasOwnId };
  if (job.children === null || !added.isNew) return added;
  // Not enumerable, because programs serialize this object and compare it with deep equality.
  return Object.defineProperty(added, 'children', { value: descendantsOf(job) });
}

function descendantsOf({ children }: NewJob): NonNullable<AddedJob['children']> {
  return children?.jobs.flatMap((child) => [{ queue: child.queue, id: child.id }, ...descendantsOf(child)]) ?? [];
}
