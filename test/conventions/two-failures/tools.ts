import { expect, onTestFinished, vi } from 'vitest';
import { memoryJobs } from 'quorate/jobs/embedded';
import { consumerMetrics } from 'quorate/metrics';
import { JOB_ENGINES } from '../../../src/tools/cli/jobs/connect.ts';
import { buildClusterView } from '../../../src/tools/inspect/cluster.ts';
import { readLogStatus } from '../../../src/tools/inspect/log-status.ts';
import { Supervision, type SupervisionRules } from '../../../src/tools/supervisor/restarts/supervision.ts';
import { quorate } from '../../tools/cli/in-process.ts';
import type { OrderedRows } from './order.ts';

/** Supervises the programs `a`, `b` and `c`. `settle` starts and stops programs as the supervision decides. */
function runningPrograms(rules: Pick<SupervisionRules, 'strategy' | 'giveUp'>) {
  const supervision = new Supervision({ waits: () => 1000, resetMs: 60_000, ...rules });
  const settle = (): void => {
    for (let actions; (actions = supervision.next(0)).length > 0;)
      for (const { type, name } of actions)
        if (type === 'start') supervision.ready(name, true);
        else supervision.exited(name, { code: 0, signal: null }, 0);
  };
  supervision.set(
    [...'abc'].map((name) => ({ name, restart: 'permanent' })),
    0,
  );
  settle();
  return { supervision, settle };
}

export default {
  inspect: {
    'a member with two problems is shown with the problem that stops it from working'(inOrder) {
      const problems = inOrder('not-listening', 'clock-differs').map((reason) => ({
        member: 'c',
        reason,
        message: reason,
        remedy: '',
      }));
      const status = { id: 'a', leader: 'a', members: [...'abc'], learners: [], addresses: {}, problems };
      const view = buildClusterView('log', readLogStatus({ log: { status } } as never, 'log')!, []);
      expect(view.members[2]!.problem).toMatchObject({ message: 'not-listening' });
    },
  },

  supervisor: {
    'two crashed programs are restarted as soon as the earlier backoff ends'(inOrder) {
      const { supervision } = runningPrograms({ strategy: 'one', giveUp: undefined });
      for (const [at, name] of inOrder('a', 'c').entries())
        supervision.exited(name, { code: 1, signal: null }, 100 * at);
      expect(supervision.wakeAfter(100)).toBe(1000);
    },

    'a restart resumes all programs that were given up, even if they were given up in two crashes'(inOrder) {
      const { supervision, settle } = runningPrograms({ strategy: 'all', giveUp: { restarts: 0, withinMs: 5000 } });
      const names = inOrder('a', 'c');
      for (const name of names) {
        supervision.setWanted(name, true, 0);
        settle();
        supervision.exited(name, { code: 1, signal: null }, 0);
        settle();
      }
      supervision.restart(names[1], 0);
      settle();
      expect([...'abc'].map((name) => supervision.stateOf(name))).toEqual(['ready', 'ready', 'ready']);
    },
  },

  cli: {
    async '`quorate jobs move` exits with 1 if jobs are left behind in only one of two queues'(inOrder) {
      const [from, to] = [memoryJobs(), memoryJobs()];
      const connect = vi.spyOn(JOB_ENGINES, 'members').mockResolvedValueOnce(from).mockResolvedValueOnce(to);
      onTestFinished(() => connect.mockRestore());
      const [related, plain] = inOrder(from.queue('a'), from.queue('b'));
      await related.add(1, { children: [related.child(1)] }); // a job with children cannot be moved
      await plain.add(1);
      const line = 'jobs move --member a=mock --to quorate://b=mock:1?cluster=c --unsafe';
      expect(await quorate(...line.split(' '))).toMatchObject({ code: 1, out: expect.stringContaining('moved 1') });
    },
  },

  metrics: {
    'the stall time of a consumer is that of the partition that has been stalled longest'(inOrder) {
      const partitions = inOrder(9000, 2000).map((stalledMs) => ({ stalledMs }));
      const { metrics } = consumerMetrics({} as never);
      const stalled = metrics.find(({ name }) => name === 'quorate_consumer_stalled_seconds')!;
      expect([...stalled.read({ partitions } as never)]).toEqual([[9]]);
    },
  },
} satisfies OrderedRows;
