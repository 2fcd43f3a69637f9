import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connectKubernetes, kubernetesEndpoints } from '../../../src/entries/kubernetes.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { leaseRows } from '../../services/kubernetes/house-rows.ts';
import { MockApi } from '../../traffic/kubernetes/mock-api.ts';
import { Authority } from '../../transport/certificates.ts';
import type { RowFixture, Tables } from '../table.ts';

const { ca } = await (await Authority.create('kubernetes')).issue('apiserver');

/** Client options with a pod's service account files. No row sends a request with them. */
function podOptions({ folder }: RowFixture) {
  const serviceAccountFolder = folder();
  writeFileSync(join(serviceAccountFolder, 'token'), 'first');
  return { url: 'https://api.invalid', ca, namespace: 'default', serviceAccountFolder };
}

export default {
  'quorate/kubernetes': {
    plain: `KubernetesError`,
    rows: {
      ...leaseRows,
      connectKubernetes: {
        make: (more, fixture) => connectKubernetes({ ...podOptions(fixture), ...more }),
        protects: ['token'],
        async fails(options, fixture) {
          const [pod, clock] = [podOptions(fixture), new VirtualClock()];
          const client = await connectKubernetes({ ...pod, clock, ...options });
          rmSync(join(pod.serviceAccountFolder, 'token'));
          clock.advance(60_000);
          const resource = { group: 'coordination.k8s.io', version: 'v1', plural: 'leases' };
          client.request({ verb: 'list', resource, namespace: 'default' }).catch(() => {});
          await client.close(); // while the token file is being read
        },
      },
      kubernetesEndpoints: {
        make: (more) => kubernetesEndpoints(new MockApi().client(), { service: 'stock', ...more }),
        fails(options, { keep }) {
          const api = new MockApi();
          api.answer = () => ({ status: 503 });
          void keep(kubernetesEndpoints(api.client(), { service: 'stock', ...options })).next();
        },
      },
    },
  },
} satisfies Tables;
