import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { createDraft, type JobOptions } from '../../jobs/draft.ts';
import type { WritableState } from '../../jobs/embedded/rows.ts';
import type { JobsState } from '../../jobs/embedded/state.ts';
import type { JobsLink } from '../../jobs/link.ts';
import { resolveQueueRules } from '../../jobs/rules.ts';

/**
 * Extends the replicated state of jobs with the implementation of `context.addJob`, which lets the user's commands
 * enqueue a job atomically.
 */
export function withAddJob(jobs: JobsState, { clock, reporter }: Pick<JobsLink, 'clock' | 'reporter'>): JobsState {
  const addJob = (
    state: WritableState,
    queue: string,
    input: unknown,
    options: Omit<JobOptions, 'children'> & { readonly maxJobs?: number } = {},
  ): string => {
    const unsupportedKey = ['children', 'ifWaiting'].find((key) => Reflect.get(options, key) !== undefined);
    if (unsupportedKey !== undefined)
      throw new InvalidOptionError(unsupportedKey, 'given', 'left out in context.addJob; use queue.add');
    checkOptionKeys('addJob', options, 'id key priority delayMs runAt maxJobs', reporter);
    const { maxJobs, ...jobOptions } = options;
    const newId = (): string => `${state.context.id}-${state.sequence.value.toString(36)}`;
    const { job } = createDraft(
      { clock, newId, isUntyped: true },
      resolveQueueRules(queue, maxJobs === undefined ? {} : { maxJobs }),
      input,
      jobOptions,
    );
    jobs.commands.add(state, [job]);
    return job.id;
  };
  return { ...jobs, addJob };
}
