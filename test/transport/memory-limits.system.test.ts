import { expect, it } from 'vitest';
import { MemoryNetwork } from '../../src/entries/transport/memory.ts';

it('a memory transport allows listeners on at most 65,536 channels', () => {
  const a = new MemoryNetwork().transport('a');
  const stops = Array.from({ length: 65_536 }, (_, i) => a.channel(`c${i}`).listen({ message() {} }));
  const listen = (): unknown => a.channel('one-more').listen({ message() {} });
  expect(listen).toThrow(expect.objectContaining({ code: 'too-many-channels' }));
  stops[7]!();
  expect(listen).not.toThrow();
});
