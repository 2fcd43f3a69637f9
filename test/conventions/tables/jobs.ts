import { memoryStore } from '../../../src/entries/coordination.ts';
import { Jobs, openSchedule, type Queue } from '../../../src/entries/jobs.ts';
import { ModelEngine } from '../../services/jobs/model-engine.ts';
import { never } from '../../services/jobs/world.ts';
import { overlay } from '../../support/engine-world.ts';
import { silentStore } from '../silent-store.ts';
import type { Tables, WaitCheck } from '../table.ts';

type Options = { readonly signal?: AbortSignal; readonly timeoutMs?: number };

const FLUSHED = '`close` waits for a pending write, which ends with its own timeout';

const DAILY = { cron: '@daily' };

const SILENT = Object.fromEntries(
  'add get states list counts queues setPaused retry remove cancel runNow schedules'
    .split(' ')
    .map((name) => [name, never]),
);

/** A call to an engine that never answers. */
function unanswered(call: (queue: Queue, options: Options, jobs: Jobs) => Promise<unknown>): WaitCheck {
  return {
    prepare({ clock, keep }) {
      const jobs = keep(new Jobs(overlay(new ModelEngine(clock), SILENT), { clock }));
      return { call: (options) => call(jobs.queue('q'), options, jobs) };
    },
  };
}

export default {
  'quorate/jobs': {
    plain: 'RetryLaterError',
    rows: {
      Jobs: {
        make(more, { clock }) {
          const jobs = new Jobs(new ModelEngine(clock), more);
          jobs.queue('q').work(() => {});
          return jobs;
        },
        waits: {
          queues: unanswered((_, options, jobs) => jobs.queues(options)),
          'queue.add': { ...unanswered((queue, options) => queue.add(1, options)), outlivesClose: FLUSHED },
          'queue.addMany': {
            ...unanswered((queue, options) => queue.addMany([{ input: 1 }], options)),
            outlivesClose: FLUSHED,
          },
          'queue.result': { ...unanswered((queue, options) => queue.result('a', options)), timesOut: 'timeout' },
          'queue.get': unanswered((queue, options) => queue.get('a', options)),
          'queue.list': unanswered((queue, options) => queue.list('dead', options)),
          'queue.counts': unanswered((queue, options) => queue.counts(options)),
          'queue.pause': unanswered((queue, options) => queue.pause(options)),
          'queue.resume': unanswered((queue, options) => queue.resume(options)),
          'queue.retry': unanswered((queue, options) => queue.retry('a', options)),
          'queue.remove': unanswered((queue, options) => queue.remove('a', options)),
          'queue.cancel': unanswered((queue, options) => queue.cancel('a', options)),
          'queue.runNow': unanswered((queue, options) => queue.runNow('a', options)),
          'queue.clear': unanswered((queue, options) => queue.clear('dead', options)),
          'queue.health': unanswered((queue, options) => queue.health(options)),
          'queue.whyWaiting': unanswered((queue, options) =>
            queue.whyWaiting([{ state: 'waiting' } as never], options),
          ),
          'queue.schedule': unanswered((queue, options) => queue.schedule('s', { ...DAILY, ...options })),
          'queue.unschedule': unanswered((queue, options) => queue.unschedule('s', options)),
          'queue.schedules': unanswered((queue, options) => queue.schedules(options)),
        },
        async fails(options, { clock, keep }) {
          const queue = keep(new Jobs(new ModelEngine(clock), options)).queue('q');
          await queue.add(1);
          queue.work(() => Promise.reject(new Error('a bug')));
        },
      },
      openSchedule: {
        make: (more, { keep }) => openSchedule(keep(memoryStore()), 's', DAILY, () => {}, more),
        waits: {
          call: {
            prepare({ clock, keep }) {
              const store = keep(silentStore(clock));
              return { call: (options) => openSchedule(store, 's', DAILY, () => {}, options) };
            },
          },
          info: 'it is `get` of the store',
          remove: 'it is `delete` of the store, and `close`',
        },
        async fails(options, { keep }) {
          const handler = () => Promise.reject(new Error('a bug'));
          keep(await openSchedule(keep(memoryStore()), 's', { everyMs: 20 }, handler, options));
        },
      },
    },
  },
} satisfies Tables;
