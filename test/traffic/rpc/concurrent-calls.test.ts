import { describe, expect, it } from 'vitest';
import { authentication, callMetrics, defineService, implement, method, type } from 'quorate/rpc';
import { sleep } from '../../../src/core/waiting/index.ts';
import { Scene } from './scene.ts';

const service = defineService('s', {
  wait: method({ input: type<number>(), output: type<string>() }),
  echo: method({ input: type<string>(), output: type<string>(), stream: 'both' }),
});

async function start() {
  const scene = new Scene();
  const users = authentication(({ metadata }) => metadata['user'] ?? 'guest');
  const metrics = callMetrics({ clock: scene.clock });
  const handlers = implement(service, {
    wait: (ms, context) => sleep(scene.clock, ms, context.signal).then(() => users.of(context)),
    echo: (items) => items,
  });
  const server = await scene.server('a', handlers, { middleware: [users, metrics] });
  return { scene, server, metrics, ...(await scene.client(['a'])).service(service) };
}

describe('concurrent calls', () => {
  it('each keep their own identity', async () => {
    const { scene, wait } = await start();
    const users = ['ann', 'bob', 'eve'];
    const calls = users.map((user, i) => wait(30 - 10 * i, { metadata: { user } }));
    expect(await scene.settled(Promise.all(calls))).toEqual(users);
  });

  it('are each recorded in the metrics with their own duration', async () => {
    const { scene, wait, metrics } = await start();
    await scene.settled(Promise.all([31, 7, 19].map((ms) => wait(ms))));
    expect(metrics.status()['s/wait']).toMatchObject({ running: 0, calls: 3, totalMs: 57 });
  });

  it('all finish when their server closes', async () => {
    const { scene, server, wait } = await start();
    const calls = Promise.all([50, 90, 70].map((ms) => wait(ms)));
    await scene.clock.run(5);
    const [outputs] = await scene.settled(Promise.all([calls, server.close()]));
    expect(outputs).toEqual(['guest', 'guest', 'guest']);
  });

  it('each get the items of their own stream, over several flow-control windows', async () => {
    const { scene, echo } = await start();
    const read = async (letters: string): Promise<string> => {
      let echoed = '';
      for await (const item of echo([...letters].map((letter) => letter.repeat(170_001)))) echoed += item[0];
      return echoed;
    };
    const texts = ['abcdefghijklmno', 'p', 'qrs'];
    expect(await scene.settled(Promise.all(texts.map(read)))).toEqual(texts);
  });
});
