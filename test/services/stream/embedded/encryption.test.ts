import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { Disk } from '../../../../src/services/stream/embedded/disk.ts';
import { encryptedBody, Frame, viewOf } from '../../../../src/services/stream/embedded/frames.ts';
import { createDecrypt } from '../../../../src/services/stream/embedded/read.ts';
import { StreamsState } from '../../../../src/services/stream/embedded/state.ts';
import { bareMember } from './bare-member.ts';
import { readAll, record } from './world.ts';

async function open(versioned = false) {
  const member = await bareMember({ versioned });
  const { service, machine, files, engine, info } = member;
  const rekey = (madeFor: string) => service.answer({ $stream: 'rekey', madeFor }, undefined);
  const file = async (partition = 0) => {
    await Array.fromAsync(machine.snapshot()); // flushes all records to the files
    return Buffer.from(await files.read(`1-${partition}-0.records`, 0, Infinity));
  };
  const frames = async (partition = 0) => {
    const all: Frame[] = [];
    for (let rest = await file(partition); rest.length > 0; rest = rest.subarray(all.at(-1)!.end))
      all.push(new Frame(rest, versioned));
    return all;
  };
  const data = async () => (await readAll(engine, info)).map(({ data }) => data);
  return { ...member, rekey, file, frames, data };
}

const bodyOf = ({ bytes, headBytes, end }: Frame) => bytes.subarray(headBytes, end);
const hex = (frame: Frame, bytes: number) => Buffer.from(frame.ciphertext!).toString('hex', 0, bytes);

it('a stream member encrypts ids, keys, data and headers, and still reads and erases by key', async () => {
  const { engine, info, rekey, file } = await open(true);
  await rekey('a 1');
  const records = [0, 1, 2].map((n) => ({ ...record(`secret${n}`, `secret${n % 2}`), headers: { secret: 'secret' } }));
  await engine.append(info, [{ partition: 2, expected: null, records }]);
  expect((await file(2)).includes('secret')).toBe(false);
  const page = await engine.readKey(info, { partition: 2, key: 'secret0', afterVersion: 0 });
  expect(page.records).toMatchObject([records[0], records[2]]);
  await engine.erase(info, 2, 'secret0');
  expect(await readAll(engine, info, 2)).toMatchObject([records[1]]);
});

it('a stream member encrypts with the newest key, and reads older records after a restart', async () => {
  const { append, rekey, machine, frames, data } = await open();
  await append(0, 'k', '0');
  for (const n of '112') await rekey(`a ${n}`).then(() => append(0, 'k', n));
  await machine.restore(Readable.from(await Array.fromAsync(machine.snapshot())));
  await append(0, 'k', '3');
  expect(await data()).toEqual([...'01123']);
  const keyIds = (await frames()).slice(1).map((frame) => hex(frame, 6));
  expect(keyIds.map((id) => keyIds.indexOf(id))).toEqual([0, 0, 2, 2]);
});

it('record encryption never reuses a nonce, and produces the same bytes on each member', async () => {
  const leader = await open();
  await leader.rekey('a 1');
  for (const call of 'xyz') {
    const records = [...'123'].map((n) => record(call + n));
    await leader.engine.append(
      leader.info,
      [0, 1].map((partition) => ({ partition, expected: null, records })),
    );
  }
  const frames = [...(await leader.frames(0)), ...(await leader.frames(1))];
  expect(new Set(frames.map((frame) => hex(frame, 24))).size).toBe(18);
  const follower = await open();
  await follower.apply(...leader.node.propose.mock.calls.slice(1).map(([command]) => command));
  expect(await follower.file(1)).toEqual(await leader.file(1));
});

it.each(['changed', 'of another offset', 'of another partition', 'plain', 'erased'] as const)(
  'a stream member detects a tampered encrypted record despite a valid checksum (body: %s)',
  async (how) => {
    const { append, rekey, frames, files, machine, data } = await open();
    await append(2, 'k', '1'.repeat(46)); // same length as the encrypted records
    await rekey('a 1');
    for (const partition of [0, 0, 1]) await append(partition);
    await machine.restore(Readable.from(await Array.fromAsync(machine.snapshot())));
    const [first, second] = await frames();
    const body = {
      changed: encryptedBody(first!.ciphertext!.map((byte, at) => (at === 30 ? ~byte : byte))),
      'of another offset': bodyOf(second!),
      'of another partition': bodyOf((await frames(1))[0]!),
      plain: bodyOf((await frames(2))[0]!),
      erased: first!.erasedBody(),
    }[how];
    expect(body).toHaveLength(bodyOf(first!).length);
    await files.write('1-0-0.records', first!.headBytes, body);
    await expect(data()).rejects.toMatchObject({ code: 'journal-corrupt' });
  },
);

it.each([
  ['time', 20],
  ['version', 28],
  ['link to the previous record', 36],
  ['leap', 44],
])('a stream member does not decrypt a record with a changed %s', async (_, at) => {
  const { append, rekey, frames, machine, info } = await open(true);
  await rekey('a 1');
  await append(0, 'k', '1');
  const frame = (await frames())[0]!;
  const decrypt = createDecrypt(machine.state.dataKeys.cipher!, machine.state.streams.get(info.name)!, 0);
  expect(() => decrypt(frame, 0)).not.toThrow();
  viewOf(frame.bytes).setFloat64(at, 77, true);
  expect(() => decrypt(frame, 0)).toThrow(expect.objectContaining({ code: 'journal-corrupt' }));
});

it.each([5, 70, 100])(
  'a stream member repairs damage at byte %d from the encrypted copy of another member',
  async (at) => {
    const { append, rekey, file, files, machine, sources, data } = await open();
    for (const n of '123') await rekey(`a ${n}`).then(() => append(0, 'k', n));
    const good = await file();
    machine.start();
    sources.ask.mockImplementation(async (_, { position, length }) => good.subarray(position, position + length));
    await files.write('1-0-0.records', at, Uint8Array.of(good[at]! ^ 1));
    expect(await data()).toEqual([...'123']);
    expect(await file()).toEqual(good);
  },
);

it('the leader adds one data key and switches to format 2 when it has a new journal key', async () => {
  const { append, missingKeyLabel: keyWanted, node, machine, data } = await open();
  const snapshotFormat = async () => (await Array.fromAsync(machine.snapshot()))[2]![1];
  await append(0, 'k', '0');
  expect(await snapshotFormat()).toBe(1);
  keyWanted.mockReturnValue('a 1');
  await Promise.all([...'123'].map((n) => append(0, 'k', n)));
  expect(node.propose.mock.calls.map(([command]) => command[1])).toEqual([2, 1, 2, 2, 2, 2]);
  expect(await snapshotFormat()).toBe(2);
  expect(await data()).toEqual([...'0123']);
});

it('`addKey` throws if the member has no cipher', async () => {
  const { files, stamp } = await open();
  const command = { $stream: 'addKey', madeFor: 'a 1', key: new Uint8Array(32), ...stamp } as const;
  expect(() => new StreamsState(new Disk(files)).apply(command, 1)).toThrow('open all members with openStreams');
});
