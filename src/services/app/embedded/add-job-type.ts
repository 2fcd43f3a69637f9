import type { JobOptions, WithIsoTime } from '../../jobs/draft.ts';

// Adds `addJob` to the type of a command's context. It is a module augmentation, so that programs that do not import
// `quorate/app` can build a `CommandContext` without it.
declare module '../../../replication/state/context.ts' {
  interface CommandContext {
    /**
     * Adds a job in the same entry of the log: the job exists if and only if the command is applied. Only a state of
     * `openApp` can do that. The options of `jobs.queue` are not known here: the worker checks the input against the
     * schema, and the queue's `maxJobs` applies only if you pass it here too.
     *
     * @returns the id of the job
     * @throws QuorateError with code `queue-full`, `not-encodable` or `too-large`; InvalidOptionError
     */
    addJob(
      queue: string,
      input?: unknown,
      options?: WithIsoTime<Omit<JobOptions, 'children'>> & { readonly maxJobs?: number },
    ): string;
  }
}
