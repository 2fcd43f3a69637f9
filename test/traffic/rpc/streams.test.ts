import { describe, expect, it, vi } from 'vitest';
import { defineService, method } from '../../../src/entries/rpc.ts';
import { math, mathScene } from './math-service.ts';
import { Scene } from './scene.ts';

describe('a streaming call', () => {
  it('is refused if its input is not iterable', async () => {
    const { time, halves } = await mathScene();
    expect(await time.rejection(halves(4 as never).next())).toMatchObject({ code: 'invalid-option' });
  });

  it('is refused if the client calls the method as unary', async () => {
    const { time, client } = await mathScene();
    const older = client.service(defineService('math', { halves: method() }));
    expect(await time.rejection(older.halves())).toMatchObject({ code: 'not-supported', outcome: 'failed' });
  });

  it('is refused on an unordered transport', async () => {
    const time = new Scene();
    const transport = time.transport('client');
    const channel = transport.channel.bind(transport);
    vi.spyOn(transport, 'channel').mockImplementation((name: string) => {
      const own = channel(name);
      return Object.defineProperty(own, 'supports', { value: { ...own.supports, ordered: false } });
    });
    const { halves } = (await time.client(['server'], { transport })).service(math);
    expect(await time.rejection(halves([]).next())).toMatchObject({ code: 'not-supported' });
  });
});
