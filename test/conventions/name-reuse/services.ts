import { expect, vi } from 'vitest';
import { createStore } from 'quorate/coordination';
import { VirtualClock } from 'quorate/testing';
import { saga, type Step } from 'quorate/transaction';
import { toRabbitMq } from 'quorate/transaction/rabbitmq';
import { sleep } from '../../../src/core/waiting/index.ts';
import { Topics } from '../../../src/services/stream/kafka/topics.ts';
import { StreamLink } from '../../../src/services/stream/link.ts';
import { Sweeper } from '../../../src/services/stream/sweeper.ts';
import { resolveTarget } from '../../../src/services/transaction/messages/target.ts';
import { WatchRecorder } from '../../../src/tools/testing/conformance/store-fixture.ts';
import { Owners } from '../../services/coordination/owners.ts';
import { drive } from '../../services/jobs/drive.ts';
import { never, range } from '../../services/jobs/world.ts';
import { infoOf } from '../../services/stream/samples.ts';
import { Scene } from '../../services/transaction/coordinator/scene.ts';
import { MockAmqp } from '../../services/transaction/rabbitmq/mock-amqp.ts';
import type { Rows } from '../parts.ts';

export default {
  coordination: {
    async 'a polling watch reports a key that was deleted and recreated with the same value'() {
      const [owners, change] = [new Owners(), Promise.withResolvers<void>()];
      const { subscribe, ...client } = owners.client();
      const store = createStore({ ...client, changed: vi.fn(never).mockReturnValueOnce(change.promise as never) });
      for (const key of 'ab') await store.put(key, 'same');
      const { events } = new WatchRecorder(store.watch(''));
      await owners.run(100);
      await store.delete('a');
      await store.put('a', 'same');
      change.resolve();
      await owners.run(100);
      expect(events).toMatchObject([{ type: 'resync' }, { type: 'put', entry: { key: 'a', revision: 4n } }]);
    },
  },

  stream: {
    async 'the retention sweeps of a deleted stream do not move on to a new stream with the same name'() {
      const [clock, swept] = [new VirtualClock(), new Set<string>()];
      const sweep = async ({ id }: { readonly id: string }) => (swept.add(id), false);
      const engine = { name: 'the engine', caps: { wakes: false, administers: true }, async close() {}, sweep };
      const info = { ...infoOf(), id: 'old', maxAgeMs: 1000 };
      const log = {
        link: new StreamLink(engine as never, { clock }),
        readStoredInfo: async () => ({ ...info, id: 'new' }),
      };
      const sweeper = new Sweeper(log as never, info);
      await clock.run(200_000);
      sweeper.stop();
      expect([...swept]).toEqual(['old']);
    },
  },

  'stream/kafka': {
    async 'a metadata request that times out does not restore the partition count of a deleted topic'() {
      const clock = new VirtualClock();
      const metadataOf = (count: number) => async () => ({
        brokers: [],
        topicMetadata: [{ partitionMetadata: range(count).map((partitionId) => ({ partitionId, leader: 1 })) }],
      });
      const topics = new Topics({} as never, clock);
      const metadata = vi.spyOn(topics.brokers, 'metadata').mockImplementation(metadataOf(3));
      const use = (partitions: number) => topics.withLayoutCheck({ ...infoOf(), partitions }, undefined, async () => 1);
      await use(3);
      await clock.run(600_000);
      metadata.mockImplementationOnce(never).mockImplementation(metadataOf(5));
      await drive(clock, Promise.all([use(3), use(5)]), 500);
      await expect(use(3)).rejects.toMatchObject({ code: 'layout-differs' });
    },
  },

  'transaction/rabbitmq': {
    async 'a connection attempt that was given up does not discard the next connection when it fails'() {
      const connect = vi.fn(async () => new MockAmqp()).mockImplementationOnce(never);
      const clock = new VirtualClock();
      await using send = toRabbitMq(connect, { exchange: 'shop', clock });
      const publish = () => void send({ id: 'm', key: 'k', body: 1, attempt: 1 }).catch(() => {});
      const stopRelay = resolveTarget(send, undefined).adapter!.use!();
      publish();
      void stopRelay();
      for (let count = 0; count < 2; count++) {
        publish();
        await drive(clock, sleep(clock, 2000), 500);
      }
      expect(connect).toHaveBeenCalledTimes(2);
    },
  },

  transaction: {
    async 'a coordinator keeps renewing a saga that it reclaimed from itself after the earlier run ends'() {
      const scene = new Scene();
      const renew = vi.spyOn(scene.store, 'renew').mockResolvedValue();
      const slow = saga('slow', (step: Step) => step('wait', never));
      await scene.open([slow], { leaseMs: 1000 }).start(slow, 't');
      while ((await scene.store.get('t'))!.token === 1) await scene.clock.run(100);
      renew.mockRestore();
      await scene.clock.run(20_000);
      expect(await scene.store.get('t')).toMatchObject({ state: 'open', token: 2 });
    },
  },
} satisfies Rows;
