import { EventEmitter } from 'node:events';
import { expect, vi } from 'vitest';
import { RetryLaterError } from 'quorate/jobs';
import { VirtualClock } from 'quorate/testing';
import { FinalError, saga, type Step } from 'quorate/transaction';
import { toRabbitMq } from 'quorate/transaction/rabbitmq';
import { LeasedConnection } from '../../../src/engines/sql/leased-connection.ts';
import { Scene } from '../../services/transaction/coordinator/scene.ts';
import { MockAmqp } from '../../services/transaction/rabbitmq/mock-amqp.ts';
import { nextTurn } from '../../support/next-turn.ts';
import type { OrderedRows } from './order.ts';

/** Commits a saga that has one step for each error, whose confirmation throws it. Returns the stored saga. */
async function afterFailedConfirmations(errors: readonly Error[]) {
  const scene = new Scene();
  const order = saga('order', async (step: Step) => {
    for (const [at, error] of errors.entries())
      await step(`step ${at}`, { run() {}, confirm: () => Promise.reject(error), cancel() {} });
  });
  await scene.open([order], { onError() {} }).start(order, 't');
  await scene.clock.run(5000);
  return (await scene.store.get('t'))!;
}

const retryIn = (delayMs: number) => new RetryLaterError({ delayMs });

export default {
  transaction: {
    async 'a saga waits for the longer of the delays that two confirmations ask for'(inOrder) {
      const { dueInMs } = await afterFailedConfirmations(inOrder(retryIn(600_000), retryIn(60_000)));
      expect(dueInMs).toBeCloseTo(595_000, -4);
    },

    async 'a saga needs attention at once if one confirmation fails permanently and another temporarily'(inOrder) {
      const { problem } = await afterFailedConfirmations(
        inOrder<Error>(new FinalError('no such card'), retryIn(60_000)),
      );
      expect(problem).toContain('no such card');
    },

    async 'a step waits for the longer of its backoff and the delay that its error asks for'(inOrder) {
      const [scene, [firstPauseMs, retryAfterMs]] = [new Scene(), inOrder(800, 50)];
      const pay = vi.fn(() => Promise.reject(Object.assign(new Error('busy'), { retryAfterMs })));
      const order = saga('order', (step: Step) => step('pay', pay), { firstPauseMs, maxPauseMs: firstPauseMs });
      await scene.open([order], { onError() {} }).start(order, 't');
      await scene.clock.run(300);
      expect(pay).toHaveBeenCalledOnce();
    },
  },

  'transaction/rabbitmq': {
    async 'two messages both fail if RabbitMQ returns both before it confirms either'(inOrder) {
      const broker = new MockAmqp();
      await using send = toRabbitMq(async () => broker, { exchange: 'shop', clock: new VirtualClock() });
      const sent = Promise.allSettled([...'abc'].map((id) => send({ id, key: id, body: 1, attempt: 1 })));
      await nextTurn();
      for (const messageId of inOrder('a', 'c')) broker.emit('return', { properties: { messageId } });
      for (const confirm of broker.confirms) confirm(null);
      expect((await sent).map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'rejected']);
    },
  },

  sql: {
    async 'a commit that no standby has confirmed is `unknown`, even if PostgreSQL sends another notice'(inOrder) {
      const driver = new EventEmitter();
      const notices = inOrder<object>(
        { severity: 'WARNING', code: '01000', routine: 'SyncRepWaitForLSN' },
        { severity: 'NOTICE', code: '00000', message: 'a trigger ran' },
      );
      const query = async () => notices.map((notice) => driver.emit('notice', notice));
      const connection = new LeasedConnection({ driver, query } as never, {
        dialect: 'postgres',
        tag: 'tag',
        onRelease() {},
      });
      await expect(connection.query('COMMIT', [])).rejects.toMatchObject({ outcome: 'unknown' });
    },
  },
} satisfies OrderedRows;
