import { describe, expect, it } from 'vitest';
import { openRouterFixture } from './router-fixture.ts';

describe('openReplicaRouter', () => {
  it('waits for a primary that is slow to connect', async () => {
    const { a, clock, open } = await openRouterFixture();
    a.state = 'frozen';
    clock.after(3000, () => a.thaw());
    expect((await open()).status().primary).toBe('a');
  });
});
