import kafkajs from 'kafkajs';
import { expect, it } from 'vitest';
import { assign, decodeAssignment, protocolOf } from '../../../../src/services/stream/kafka/assignment.ts';
import { range } from '../../jobs/world.ts';

const TOPIC = 'orders.'.padEnd(249, 'x');

function assignerOfKafkajs(partitions: number) {
  const cluster = { findTopicPartitionMetadata: () => range(partitions).map((partitionId) => ({ partitionId })) };
  return kafkajs.PartitionAssigners.roundRobin({ cluster } as never);
}

it('a Kafka group member offers the same protocol as a kafkajs consumer', () => {
  expect(protocolOf(TOPIC)).toEqual(assignerOfKafkajs(1).protocol({ topics: [TOPIC] }));
});

it.each([1, 2, 7, 256])('a leader assigns %i partitions with the same bytes as kafkajs', async (partitions) => {
  const ids = ['c', 'a', 'b'];
  const members = ids.map((memberId) => ({ memberId, memberMetadata: Buffer.alloc(0) }));
  const expected = await assignerOfKafkajs(partitions).assign({ members, topics: [TOPIC] });
  expect(assign(TOPIC, partitions, ids)).toEqual(expected);
});

it('a member reads only its topic from an assignment, which may be empty', () => {
  const assignment = { other: [1, 2], [TOPIC]: [0, 255] };
  const bytes = kafkajs.AssignerProtocol.MemberAssignment.encode({ version: 0, assignment, userData: Buffer.alloc(0) });
  const decoded = [decodeAssignment(TOPIC, bytes), decodeAssignment('none', bytes)];
  expect([...decoded, decodeAssignment(TOPIC, new Uint8Array())]).toEqual([[0, 255], [], []]);
});
