import { afterAll, beforeAll, describe, it, vi } from 'vitest';
import { kafkaStreams } from '../../../../src/entries/stream/kafka.ts';
import { streamEngineCases } from '../../../../src/entries/testing.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { buildKafkaMock, realKafka, type KafkaMock } from '../../../support/servers/kafka.ts';

// The mock delays each new group by three seconds, and each rebalance by most of a session timeout.
vi.setConfig({ maxConcurrency: 9 });

if (realKafka)
  describe('streams on a real Kafka cluster', () => {
    const place = () => ({ open: () => kafkaStreams({ kafka: realKafka!.client(), log: () => {} }).engine });
    for (const { name, run } of streamEngineCases({ place, partitions: 4, timeoutMs: 110_000 }))
      it.concurrent(name, run);
  });
else if (isInstalled('kafka'))
  describe('streams on a mock Kafka broker', () => {
    let mock: KafkaMock;
    beforeAll(async () => {
      const program = await buildKafkaMock();
      mock = await program.start();
      await program.remove();
    });
    afterAll(() => mock.stop());

    const place = () => ({ open: () => kafkaStreams({ kafka: mock.client(), log: () => {} }).engine });
    for (const { name, run } of streamEngineCases({ place, partitions: 4, timeoutMs: 110_000 }))
      // The mock cannot find an offset by time, and creates each topic that a client asks about.
      if (!/^(a time leads|find,)/.test(name)) it.concurrent(name, run);
  });
