import { messagePackCodec } from 'quorate/codec';
import type { Transport } from 'quorate/core';
import { assert, assertEqual } from '../../../../src/tools/testing/conformance/case.ts';
import { messageValues } from '../../../../src/tools/testing/conformance/values.ts';
import type { WebSocketFixture } from './fixture.ts';
import type { WebSocketCases } from './cases.ts';
import { NODE } from './settings.ts';

const MESSAGE_COUNT = 5000;

/** Cases for message delivery. The node echoes each message. */
export const messageCases: WebSocketCases = {
  'carries messages both ways, in order': bothWays,
  'carries every kind of value': everyValue,
  'carries a message as large as it says, and drops and counts a larger one': largestMessage,
  'bounds its queue, counts what it drops, and loses nothing that it took': boundedQueue,
};

async function bothWays(fixture: WebSocketFixture): Promise<void> {
  const client = await fixture.connect();
  const watch = fixture.watch(client, 'echo');
  const numbers = Array.from({ length: MESSAGE_COUNT }, (_, i) => i);
  for (const number of numbers) assert(client.channel('echo').send(NODE, number), 'send to return true');
  await watch.count(MESSAGE_COUNT);
  assertEqual('what came back', watch.contents, numbers);
  assertEqual('who sent it', new Set(watch.messages.map(({ from }) => from)).size, 1);
  assertEqual('the sender', watch.messages[0]!.from, NODE);
}

async function everyValue(fixture: WebSocketFixture): Promise<void> {
  const client = await fixture.connect();
  const { maxBytes } = client.channel('echo').supports;
  const values = messageValues(maxBytes);
  const watch = fixture.watch(client, 'echo');
  for (const value of values) client.channel('echo').send(NODE, value);
  await watch.count(values.length);
  assertEqual('what came back', watch.contents, values);
}

async function largestMessage(fixture: WebSocketFixture): Promise<void> {
  const client = await fixture.connect();
  const channel = client.channel('echo');
  const watch = fixture.watch(client, 'echo');
  const { maxBytes } = channel.supports;
  const bytes = Uint8Array.from({ length: maxBytes - 5 }, (_, i) => i & 0xff);
  assertEqual('the length of the message', messagePackCodec().encode(bytes).length, maxBytes);
  assert(channel.send(NODE, bytes), 'send of as much as supports.maxBytes to return true');
  await watch.count(1);
  assert(equalBytes(watch.contents[0], bytes), 'the same bytes to come back');
  assert(!channel.send(NODE, new Uint8Array(maxBytes - 4)), 'send of one byte more to return false');
  assertEqual('the number of dropped messages', droppedBy(client), 1);
  channel.send(NODE, 'small');
  await watch.count(2);
  assertEqual('what came back next', watch.contents[1], 'small');
}

async function boundedQueue(fixture: WebSocketFixture): Promise<void> {
  const client = await fixture.connect();
  const watch = fixture.watch(client, 'numbers');
  const bytes = new Uint8Array(64 * 1024).fill(7);
  const attempts = 300; // the queue holds 16 MiB
  const accepted: number[] = [];
  for (let number = 0; number < attempts; number++) {
    if (client.channel('numbers').send(NODE, { number, bytes })) accepted.push(number);
  }
  assert(
    accepted.length > 0 && accepted.length < attempts,
    'some of the messages to be taken, and not all',
    accepted.length,
  );
  assertEqual('the number of dropped messages', droppedBy(client), attempts - accepted.length);
  await watch.count(accepted.length);
  assertEqual('the messages that came', watch.contents, accepted);
}

function droppedBy(client: Transport): number {
  return client.status().peers.find(({ id }) => id === NODE)!.dropped;
}

/** Compares bytes directly: the kit's comparison builds a diff, which is slow for megabytes. */
function equalBytes(found: unknown, expected: Uint8Array): boolean {
  return (
    found instanceof Uint8Array && found.length === expected.length && found.every((byte, i) => byte === expected[i])
  );
}
