import { expect, it } from 'vitest';
import { localGpid } from 'quorate/id/node';
import { Membership } from 'quorate/membership';
import { VirtualClock } from 'quorate/testing';
import { MemoryNetwork } from 'quorate/transport/memory';

it('a member that reopens with the same gpid replaces its earlier metadata', async () => {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const a = new Membership({ transport: network.transport('a'), gpid: localGpid({ port: 1 }), clock });
  const transport = network.transport('b');
  for (const version of ['1', '2', '3']) {
    const b = new Membership({ transport, gpid: localGpid({ port: 2 }), clock, metadata: { version } });
    await Promise.all([b.join(['a']), clock.run(5000)]);
    expect(a.members().find(({ name }) => name === 'b')?.metadata).toEqual({ version });
    await b.close();
  }
  await a.close();
});
