// One member of the small app of mixed-quota.mjs.
import { openApp } from 'quorate/app';
import { saga } from 'quorate/transaction';
import { MEMBER, serve } from './member.js';
import { settings, timeoutMs } from './ipc.js';

const order = saga('order', async (step) => step('charge', () => crypto.randomUUID(), { undo() {} }));
const { members: _, ...options } = MEMBER;
const app = await openApp(settings.url, { ...options, timeoutMs, sagas: [order], maxBytes: 48_000, log() {} });
const reminders = app.jobs.queue('reminders');

function refusal(error) {
  if (['store-full', 'queue-full'].includes(error.code)) return null;
  throw error;
}

const questions = {
  order: (id) => app.sagas.run(order, id, { id }).catch(refusal),
  remind: (id) => reminders.add('x'.repeat(1000), { id, delayMs: 1e9 }).then(() => reminders.cancel(id), refusal),
  async contents(ids) {
    const sagas = await Promise.all(ids.map((id) => app.sagas.operator.get(id)));
    const { jobs } = await reminders.list('dead');
    return [sagas.map(({ input, output, steps }) => ({ input, output, steps })), jobs.map(({ id }) => id)];
  },
  // One poll of an upgraded worker, which permits the eviction of cancelled jobs.
  poll: () => app.jobs.engine.claim('reminders', { id: 'c', isRepeat: false, maxJobs: 1, ttlMs: 1000, limits: {} }),
  clear: () => reminders.clear('dead'),
};
serve({ nodes: { quota: app.member.node }, transport: app.member.transport, stop: () => app.close(), questions });
