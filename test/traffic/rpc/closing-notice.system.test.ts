import { describe, expect, it } from 'vitest';
import { RoundRobin } from '../../../src/entries/balancer.ts';
import { math, services } from './math-service.ts';
import { Scene } from './scene.ts';

describe('a server that stops', () => {
  it('notifies an early client even after hundreds of other clients have come and gone', async () => {
    const time = new Scene();
    const server = await time.server('server', services);
    const balancer = new RoundRobin();
    await time.settled((await time.client(['server'], { balancer })).service(math).echo(1));
    for (let i = 0; i < 260; i++) {
      const transport = time.transport(`other-${i}`);
      await time.settled((await time.client(['server'], { transport })).service(math).echo(1));
      await transport.close();
    }
    await time.settled(server.close());
    expect(balancer.stateOf('server')?.available).toBe(false);
    await time.clock.run(15_000);
    expect(balancer.stateOf('server')?.available).toBe(true);
  });
});
