import { expect, it, onTestFinished, vi } from 'vitest';
import { StreamsService } from '../../../../src/services/stream/embedded/service.ts';
import { definition, record, World } from './world.ts';

it('a stream member sends the `actualVersion` of a conflict as a field', async () => {
  await using world = await World.open(['a']);
  const { engine } = world.client();
  const stream = await world.run(engine.open(definition('orders', { versioned: true })));
  const serve = vi.spyOn(StreamsService.prototype, 'answer');
  onTestFinished(() => serve.mockRestore());
  const answers = await world.run(engine.append(stream, [{ partition: 0, records: [record('1', 'a')], expected: 3 }]));
  const conflict = { code: 'conflict', actualVersion: 0 };
  expect(await serve.mock.results.at(-1)!.value).toMatchObject([conflict]);
  expect(answers).toMatchObject([{ refused: conflict }]);
});
