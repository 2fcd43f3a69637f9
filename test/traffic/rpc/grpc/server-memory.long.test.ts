import { once } from 'node:events';
import { expect, it } from 'vitest';
import { begin, dial, frame, send } from './scene.ts';
import { roundTrip, start } from './server-scene.ts';

it('a gRPC server accepts 300 MB of concurrent uploads', async () => {
  const { session } = await start({}, () => 1);
  const file = frame('x'.repeat(3e6));
  const answers = await Promise.all(Array.from({ length: 100 }, () => send(session, 's/run', file)));
  expect(answers.filter(({ status }) => status === 0)).toHaveLength(100);
});

it('a gRPC server keeps serving calls while clients leave 256 MiB of responses unread', async () => {
  const text = 'x'.repeat(16 << 20);
  const { session, grpc, clock } = await start({}, () => text);
  for (let count = 0; count < 16; count++)
    await once(begin(await dial(grpc.address), 's/run').end(frame(1)), 'response');
  const large = send(session, 's/run', frame(1));
  expect((await roundTrip(session)).status).toBe(0);
  await clock.run(7000);
  expect((await large).status).toBe(0);
});
