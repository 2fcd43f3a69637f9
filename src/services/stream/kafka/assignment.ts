/**
 * Kafka's consumer protocol, as the default assigner of kafkajs speaks it. All members of a group must offer the same
 * protocol, so a change of its name or format would stop a rolling upgrade.
 */
import { toKafkaValue } from './record.ts';

const VERSION = [0, 0];
const NO_USER_DATA = int32(0);

/** The protocol that a member offers when it joins. */
export function protocolOf(topic: string): { name: string; metadata: Uint8Array } {
  return { name: 'RoundRobinAssigner', metadata: encode(topic, []) };
}

/** Assigns the partitions to the members in turn. Members without a partition are left out. */
export function assign(
  topic: string,
  partitionCount: number,
  memberIds: readonly string[],
): { memberId: string; memberAssignment: Uint8Array }[] {
  const all = Array.from({ length: partitionCount }, (_, partition) => partition);
  return [...memberIds]
    .sort()
    .slice(0, partitionCount)
    .map((memberId, index) => {
      const share = all.filter((partition) => partition % memberIds.length === index);
      return { memberId, memberAssignment: encode(topic, [share.length, ...share]) };
    });
}

/** Returns the partitions of `topic` in a member's assignment. */
export function decodeAssignment(topic: string, bytes: Uint8Array): number[] {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = VERSION.length;
  const skip = (length: number): number => (at += length) - length;
  const readInt32 = (): number => view.getInt32(skip(4));
  for (let topics = bytes.length === 0 ? 0 : readInt32(); topics > 0; topics--) {
    const name = String.fromCharCode(...bytes.subarray(at + 2, at + 2 + view.getInt16(at)));
    skip(2 + name.length);
    const partitions = Array.from({ length: readInt32() }, readInt32);
    if (name === topic) return partitions;
  }
  return [];
}

/** Encodes a list with one topic, whose name is followed by `numbers`. Topic names are ASCII. */
function encode(topic: string, numbers: readonly number[]): Uint8Array {
  const name = [...int32(topic.length).slice(2), ...Array.from(topic, (letter) => letter.charCodeAt(0))];
  return toKafkaValue(
    Uint8Array.from([...VERSION, ...int32(1), ...name, ...numbers.flatMap(int32), ...NO_USER_DATA]),
  ) as Uint8Array;
}

function int32(value: number): number[] {
  return [24, 16, 8, 0].map((shift) => (value >>> shift) & 0xff);
}
