import { describe, expect, it } from 'vitest';
import { etcdGateway } from '../../../../src/entries/coordination/etcd-gateway.js';
import { startEtcd } from '../../../engines/etcd.js';
import { isInstalled } from '../../../engines/installed.js';
import { embeddedPlace } from '../embedded/place.js';
import { calls } from './requests.js';

/** What differs between any two servers. */
const own = ['cluster_id', 'member_id', 'raft_term'];

async function shown(response: Response): Promise<unknown> {
  const text = await response.text();
  const body: unknown = text.startsWith('{')
    ? JSON.parse(text, (name, value: unknown) => (own.includes(name) ? undefined : value))
    : text;
  return { status: response.status, body };
}

describe.runIf(isInstalled('etcd'))('the gateway of an embedded store', () => {
  it('answers as etcd does', async () => {
    const [etcd, place] = await Promise.all([startEtcd(), embeddedPlace(['a'])]);
    try {
      const gateway = etcdGateway(await place.open());
      for (const [path, body] of calls) {
        const request = (): Request =>
          new Request(`http://127.0.0.1:${etcd.port}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
        const expected = await shown(await fetch(request()));
        expect({ path, body, ...((await shown(await gateway(request()))) as object) }).toEqual({
          path,
          body,
          ...(expected as object),
        });
      }
    } finally {
      await Promise.all([etcd.stop(), place.remove!()]);
    }
  });
});
