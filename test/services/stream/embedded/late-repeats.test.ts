import { expect, it } from 'vitest';
import { USER_ID_MARKER } from '../../../../src/services/stream/id-collision-resolver.ts';
import { bareMember } from './bare-member.ts';
import { append, readAll, record } from './world.ts';

const given = (id: string) => ({ ...record(id), [USER_ID_MARKER]: id });

it('a leader drops a late duplicate of a record that it has not applied yet, and keeps appends in order', async () => {
  const { engine, info, node, apply, stamp, clock } = await bareMember();
  const committed = Promise.withResolvers<void>();
  node.propose.mockImplementation((command) => committed.promise.then(async () => (await apply(command))[0]));
  const appends = [append(engine, info, [given('a')])];
  await clock.run(1);
  stamp.time = 300_000;
  appends.push(append(engine, info, [given('a'), given('b')]), append(engine, info, [record('c')]));
  await clock.run(1);
  committed.resolve();
  await Promise.all(appends);
  expect((await readAll(engine, info)).map(({ id }) => id)).toEqual(['a', 'b', 'c']);
});

it('generated ids are not stored in the deduplication table for caller-supplied ids', async () => {
  const { engine, info, machine } = await bareMember();
  await append(engine, info, [record('a'), given('b'), record('c')]);
  expect(machine.state.save().tables.map(({ byteLength }) => byteLength)).toEqual([3 * 16, 16]);
});

it('a leader drops a duplicate that arrives just over two minutes after the still unapplied original', async () => {
  const { engine, info, node, apply, stamp, clock } = await bareMember();
  const committed = Promise.withResolvers<void>();
  node.propose.mockImplementation((command) => committed.promise.then(async () => (await apply(command))[0]));
  const original = append(engine, info, [given('a')]);
  await clock.run(1);
  stamp.time = 120_001;
  const repeat = append(engine, info, [given('a')]);
  await clock.run(1);
  committed.resolve();
  expect(await Promise.all([original, repeat])).toMatchObject([{ added: 1 }, { added: 0 }]);
});

it('an append with a caller-supplied id to a deleted stream fails with `stream-deleted`', async () => {
  const { engine, info } = await bareMember();
  await engine.delete(info);
  await expect(append(engine, info, [given('a')])).rejects.toMatchObject({ code: 'stream-deleted' });
});

it('an append with a generated id returns its own version', async () => {
  const { engine, info } = await bareMember({ versioned: true });
  expect(await append(engine, info, [record('a', 'ann')])).toMatchObject({ version: 1 });
});
