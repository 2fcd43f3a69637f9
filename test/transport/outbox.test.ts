import { expect, it } from 'vitest';
import { seededRandom } from '../../src/entries/core.ts';
import { FrameParser } from '../../src/transport/stream/frame.ts';
import { Outbox } from '../../src/transport/stream/outbox.ts';
import type { SendBuffer } from '../../src/transport/stream/send-buffer.ts';

const channel = (name: string, number: number, queueName = name) => ({
  name,
  number,
  queueName,
  hasFlowControl: false,
});

/** A body of the given size that carries `tag`. */
function body(tag: number, bytes = 4): Uint8Array {
  const buffer = Buffer.alloc(bytes);
  buffer.writeUInt32BE(tag);
  return buffer;
}

/** Reads writes as a peer does, into a list of `name tag`. */
function createReader() {
  const names: string[] = [];
  const messages: string[] = [];
  const parser = new FrameParser(1 << 20, {
    badLength() {},
    frame(bytes) {
      const rest = Buffer.from(bytes.subarray(1));
      if (bytes[0] === 0) names[rest[0]!] = rest.toString('latin1', 1);
      else messages.push(`${names[bytes[0]!]} ${rest.readUInt32BE()}`);
      return true;
    },
  });
  const read = (buffers: SendBuffer[]) => (buffers.forEach((buffer) => parser.push(buffer.view())), buffers);
  return { messages, read, write: (outbox: Outbox) => outbox.release(read(outbox.take())) };
}

it("a message overtakes all but two turns of another channel's bulk data", () => {
  const [outbox, reader] = [new Outbox(), createReader()];
  for (let tag = 0; tag < 100; tag++) outbox.add(channel('files', 1), body(tag, 65_536));
  outbox.add(channel('raft', 2), body(7));
  reader.write(outbox);
  expect(reader.messages).toEqual(['files 0', 'files 1', 'raft 7']);
});

it('messages of different channels keep their order while little is queued', () => {
  const [outbox, reader] = [new Outbox(), createReader()];
  for (const tag of [0, 1, 2, 3]) outbox.add(tag % 2 ? channel('b', 2) : channel('a', 1), body(tag));
  reader.write(outbox);
  expect(reader.messages).toEqual(['a 0', 'b 1', 'a 2', 'b 3']);
});

it.each([1, 2, 3])('each queue keeps its order and names, even if channels share a number (seed %i)', (seed) => {
  const random = seededRandom(seed);
  const [outbox, reader] = [new Outbox(), createReader()];
  const sent: string[] = [];
  for (let tag = 0; tag < 1000; tag++) {
    const name = ['a', 'a2', 'b', 'c'][Math.floor(random() * 4)]!;
    outbox.add(channel(name, random() < 0.5 ? 1 : 2, name[0]), body(tag, random() < 0.2 ? 50_000 : 4));
    sent.push(`${name} ${tag}`);
    if (random() < (tag % 200 < 100 ? 0.02 : 0.9)) reader.write(outbox);
  }
  for (let tag = 0; tag < 5; tag++) {
    outbox.add(channel('b', 1), body(tag, 50_000));
    sent.push(`b ${tag}`);
  }
  reader.read(outbox.takeAll());
  const byQueue = (messages: string[]) => Object.groupBy(messages, (message) => message[0]!);
  expect(byQueue(reader.messages)).toEqual(byQueue(sent));
  expect([outbox.queuedBytes, outbox.isReady]).toEqual([0, false]);
});

it('a paused outbox writes only channels with flow control, and counts only the others', () => {
  const [outbox, reader] = [new Outbox(), createReader()];
  outbox.isPaused = true;
  outbox.add(channel('files', 1), body(0, 1000));
  expect(outbox.isReady).toBe(false);
  for (const tag of [1, 2]) outbox.add({ ...channel('raft', 2), hasFlowControl: true }, body(tag, 70_000));
  reader.write(outbox);
  expect([reader.messages, outbox.uncontrolledBytes]).toEqual([['raft 1', 'raft 2'], 0]);
  outbox.isPaused = false;
  reader.write(outbox);
  expect([reader.messages.at(-1), outbox.uncontrolledBytes]).toEqual(['files 0', 1016]);
});
