import { once } from 'node:events';
import { expect } from 'vitest';
import * as strategies from 'quorate/balancer';
import { PeakEwma, RoundRobin, type Balancer } from 'quorate/balancer';
import * as layers from 'quorate/balancer/layers';
import { sendByte, refusingAddress, tunnel } from '../../traffic/tcp/loopback.ts';
import type { Rows } from '../parts.ts';
import type { Row } from '../table.ts';
import tables from '../tables/balancer.ts';

/** A row for each balancer class that a module exports. The export table has the options that a class requires. */
function rowsOfClasses(module: object, rows: Readonly<Record<string, Row>>): Rows[string] {
  const classes = Object.entries(module as Record<string, new () => Balancer<object>>).filter(
    ([name, { prototype }]) => name !== 'Layer' && 'pickNode' in Object(prototype),
  );
  return Object.fromEntries(
    classes.map(([name, Class]) => [
      `\`${name}\` picks a re-added server that was unavailable, and whose old requests fail late`,
      () => {
        const make = rows[name]?.make as ((extra: object) => Balancer<object>) | undefined;
        const balancer = make?.({}) ?? new Class();
        for (const node of 'abc') balancer.add(node);
        const old = Array.from({ length: 20 }, () => balancer.pickNode('a'));
        balancer.setAvailable('a', false);
        balancer.remove('a');
        balancer.add('a');
        for (const lease of old) lease?.done({ failed: true });
        expect(balancer.stateOf!('a')).toMatchObject({ available: true });
        for (const node of 'bc') balancer.remove(node);
        expect(balancer.pick({ headers: {} }).node).toBe('a');
      },
    ]),
  );
}

export default {
  balancer: {
    ...rowsOfClasses(strategies, tables['quorate/balancer'].rows),

    'a server is not penalised for a request that began before it was replaced'() {
      let now = 0;
      const balancer = new PeakEwma(['a', 'b'], { now: () => now });
      const old = balancer.pickNode('a')!;
      balancer.remove('a');
      balancer.add('a');
      for (const lease of [balancer.pickNode('a')!, balancer.pickNode('b')!]) {
        now += 10;
        lease.done();
      }
      old.done({ failed: true });
      expect(balancer.pick().node).toBe('a');
    },
  },

  'balancer/layers': {
    ...rowsOfClasses(layers, tables['quorate/balancer/layers'].rows),

    'successes from before a server was re-added do not end its new ejection'() {
      const balancer = new layers.OutlierEjection(new RoundRobin(), { now: () => 0 });
      for (const node of 'abc') balancer.add(node);
      const eject = (): void => {
        while (!balancer.isEjected('a')) balancer.pickNode('a')!.done({ failed: true });
      };
      eject();
      for (const node of 'bc') balancer.setAvailable(node, false);
      const old = Array.from({ length: 10 }, () => balancer.pick()); // the ejected server is the last resort
      for (const node of 'bc') balancer.setAvailable(node, true);
      balancer.remove('a');
      balancer.add('a');
      eject();
      for (const lease of old) lease.done();
      expect(balancer.isEjected('a')).toBe(true);
    },
  },

  'balancer/node': {
    async 'draining a re-added server waits for a connection opened before its removal'() {
      const { proxy, back, client, server } = await tunnel();
      proxy.setServers([await refusingAddress()]);
      proxy.setServers([back.address]);
      let isDrained = false;
      const drained = proxy.drain(back.address).then(() => (isDrained = true));
      await sendByte(client, server);
      expect(isDrained).toBe(false);
      await once(client.resetAndDestroy(), 'close');
      await drained;
    },
  },
} satisfies Rows;
